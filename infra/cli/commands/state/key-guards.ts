/** Guards the writes and deletions of keys. */
import type { Key } from "../../../../client/answers.ts";
import { keyMethods } from "../../../../client/state.ts";
import { editDistance } from "../../../../hub-core/base/config/edit-distance.ts";
import { booleanIn } from "../../../../hub-core/base/input/boolean-text.ts";
import { plainNumber } from "../../../../hub-core/base/json/exact-json.ts";
import { typeChange } from "../../../../lib/losses.ts";
import type { Target } from "../../../base/api.ts";
import { quoted } from "../../../base/quoted.ts";
import { type Consent, guard } from "../../guard.ts";
import { CONFIG_KEY, lostFields } from "../../settings.ts";
import { someOf } from "../../table.ts";
import { readIfPresent, unknownLosses } from "../look-up.ts";

/** The key that readers get. The API's description leaves out its lease. */
type PresentKey = Key & { readonly lease?: string | null };

interface KeyChange extends Consent {
  readonly lease?: string | undefined;
  readonly fence?: string | undefined;
  readonly ifVersion?: string | undefined;
  readonly ifAbsent?: boolean | undefined;
  readonly asText?: boolean | undefined;
}

interface Peeked {
  /** Undefined if the key is absent, or could not be read. */
  readonly shown?: PresentKey | undefined;
  /** Has a loss if the key could not be read. */
  readonly unknown: readonly string[];
}

/** Needs no quorum. */
export function peek(target: Target, key: string, scope: string | undefined): Promise<Peeked> {
  const keys = keyMethods((made) => readIfPresent(target, made) as never);
  return keys.get(key, { consistency: "stale", scope }).then(
    (shown) => ({ shown: shown as PresentKey | undefined, unknown: [] }),
    (error: unknown) => ({ unknown: unknownLosses(error) }),
  );
}

export async function guardWrite(
  key: string,
  { shown: before, unknown }: Peeked,
  value: unknown,
  change: KeyChange,
  moreLosses: readonly string[] = [],
): Promise<void> {
  if (!before) {
    // The hubs refuse `--if-absent` if the key exists.
    const unseen = change.ifAbsent ? [] : unknown;
    if (change.asText || !isFlag(key) || typeof value !== "string" || !seemsFalse(value)) return guard(unseen, change);
    const loss = `${key} would hold the text ${value}, for which a boolean flag returns its fallback`;
    return guard([...unseen, loss], change, "For a switch, write true or false. For a text, add --as-text");
  }
  const { lease } = before;
  const newType = change.ifAbsent ? null : typeChange(before.value, value);
  const leavesLease = lease && !change.ifAbsent && change.lease !== lease && !isHolder(before, change);
  const outcome = change.lease === undefined ? "would never expire" : "would move to another lease";
  // A user who gives a version has read the value.
  const isInformed = newType || change.ifAbsent || change.ifVersion !== undefined || isHolder(before, change);
  const fields = isInformed ? [] : lostFields(before.value, value);
  const losses = [
    ...(fields.length > 0 ? [`${key} would lose ${someOf(fields)}, because a write replaces the whole value`] : []),
    ...(newType ? [`${key} ${newType}`] : []),
    ...(leavesLease ? [`${key} belongs to the lease ${lease}, and ${outcome}. ${LOCK_IS_LOST}`] : []),
  ];
  const advice = leavesLease
    ? `To keep the lease, use state put with --lease ${quoted(lease)}`
    : fields.length > 0
      ? fieldAdvice(key)
      : typeAdvice(before.value, value);
  await guard([...losses, ...moreLosses], change, advice);
}

export async function guardDeletion({ shown: before, unknown }: Peeked, change: KeyChange): Promise<void> {
  await guard(unknown, change);
  if (!before?.lease || isHolder(before, change) || before.lease === process.env.MPREG_LEASE) return;
  await guard([`${before.key} is in use, because its lease ${before.lease} has not ended. ${LOCK_IS_LOST}`], change);
}

export const LOCK_IS_LOST = "The holder of a lock would lose it, and another could start before the holder has stopped";

/** A new key has no type yet, so only its name suggests that `state.flag` reads it. */
export function isFlag(key: string): boolean {
  return /(^|\/)flags?\//i.test(key);
}

/** A misspelt `false`, or a word with which people turn something off, or open a shop. */
function seemsFalse(text: string): boolean {
  const word = text.trim().toLowerCase();
  if (booleanIn(text) !== undefined) return false;
  return editDistance(word, "false") <= 1 || /^(open|disabled?|inactive|none|unset|off?|no?|f|0)$/.test(word);
}

/** A lock's holder names the lock's own key in its fence. */
function isHolder({ key }: PresentKey, { fence }: KeyChange): boolean {
  return fence?.replace(/@\d+$/, "") === key;
}

function fieldAdvice(key: string): string {
  return key === CONFIG_KEY
    ? "mpreg config set changes a single setting"
    : `mpreg state get ${quoted(key)} shows the fields to keep`;
}

function typeAdvice(before: unknown, after: unknown): string | undefined {
  if (typeChange(before, after) === null) return undefined;
  if (typeof before === "boolean") return `To keep the type, write ${booleanIn(String(after)) ?? "true or false"}`;
  if (typeof before === "string") return typeof after === "string" ? undefined : "To store a text, add --as-text";
  const isNumeral = typeof after === "string" && /^-?\d+\.\d+$/.test(after);
  return isNumeral && typeof plainNumber(before) === "number" ? "To store a number, add --as-json" : undefined;
}
