/** The keys that an edge's clients read as flags. They travel with its sync, so that a read needs no call of its own. */
import type { Context } from "../../base/machine/outbox.ts";
import { hash32 } from "../../base/random.ts";
import type { KeyValues } from "../../base/wire/key-values.ts";
import type { Hub } from "../hub.ts";

/** A key, and the version that the edge has. */
export type AskedFlag = readonly [key: string, version: string | null];

export interface ChangedFlag {
  readonly key: string;
  readonly version: string | null;
  /** A missing hub may have another value. If `version` is unchanged, the edge keeps the one that it has. */
  readonly isUnconfirmed?: true;
  /** The value's JSON, or null if the key is absent. Undefined if it is too long. */
  readonly json?: string | null;
}

const MAX_FLAG_LENGTH = 4_096;
const ABSENT = "absent";
const STRONG = "@strong";

/**
 * As in other reads, an eventual key counts only if there is no strong one. A version ends with the source of its value,
 * so that a deleted key can be told from one that only a missing hub has (ROUTE-95).
 */
export function changedFlags(
  asked: readonly AskedFlag[],
  strong: KeyValues,
  { eventual, missingHubs }: Pick<Hub, "eventual" | "missingHubs">,
  ctx: Context,
): ChangedFlag[] {
  const { all, mayHaveKeys } = missingHubs;
  const presentHubs = mayHaveKeys ? `@${hash32(all.join())}` : "";
  return asked.flatMap(([key, held]): ChangedFlag | [] => {
    const json = strong.keyBytes(key) > 4 * MAX_FLAG_LENGTH ? undefined : jsonOf(key);
    const isCarried = json === null || (json !== undefined && json.length <= MAX_FLAG_LENGTH);
    if (json === null && mayHaveKeys && ![ABSENT, STRONG, presentHubs].some((end) => held?.endsWith(end)))
      return { key, version: held, isUnconfirmed: true };
    const source = strong.keyBytes(key) > 0 ? STRONG : presentHubs;
    const version = !isCarried
      ? "long"
      : json === null
        ? ABSENT
        : `${hash32(json)}-${hash32(json, json.length)}${source}`;
    const mark = mayHaveKeys && json !== null && source !== STRONG && ({ isUnconfirmed: true } as const);
    if (version === held) return mark ? { key, version, ...mark } : [];
    return { key, version, ...mark, ...(isCarried && { json }) };
  });

  function jsonOf(key: string): string | null {
    const first = strong.get(key);
    const reply = first.ok ? first : eventual.request({ kind: "state-eventual-get", key }, ctx);
    return reply.ok ? JSON.stringify((reply.value as { readonly value: unknown }).value) : null;
  }
}
