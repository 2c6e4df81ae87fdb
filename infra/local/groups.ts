/** Waits until every group of a planet accepts writes, which happens later than hubs start to respond. */

import { setTimeout as sleep } from "node:timers/promises";
import { fetchAsMpreg } from "../../client/user-agent.ts";
import type { Federation } from "../../hub-core/base/config/index.ts";
import { plannedGroups } from "../../hub-core/base/config/survival.ts";
import { type Backoff, delayOf } from "../../hub-core/base/time/backoff.ts";
import { messageOf } from "../base/errors.ts";

export interface AskedGroup {
  readonly id: string;
  /** The group's scope in the API: `global` or `region:{id}`. */
  readonly scope: string;
  /** Edges whose hubs can answer for the group. */
  readonly edges: readonly string[];
}

export interface GroupPatience {
  readonly withinMs: number;
  /** Returns an operator token. */
  readonly token: () => Promise<string>;
  readonly progress: (line: string) => void;
  readonly signal: AbortSignal;
  /** Groups that have lost their databases, each with the reason. They are counted, but not waited for. */
  readonly lost?: ReadonlyMap<string, string>;
}

/** Timeout of the first probe, which may hang at a hub that has no leader yet. It doubles with each retry. */
const CALL_TIMEOUT: Backoff = { firstMs: 1_500, longestMs: 12_000 };
const PAUSE_MS = 250;
const TELLS_EVERY_MS = 5_000;
const NAMES_SHOWN = 5;
/** A compare-and-set on an impossible version. It goes through consensus and so tests writes, but changes nothing. */
const REFUSED_WRITE = {
  path: "/api/state/mpreg-start-probe",
  version: '"1000000000000"',
  code: "version_mismatch",
} as const;

/** A region's group is probed through its own edge, and the global group through each edge in turn. */
export function groupsOf(
  { hubs, regions }: Pick<Federation, "hubs" | "regions">,
  edgeOf: (region: string) => string,
): AskedGroup[] {
  return plannedGroups(hubs).map(({ id }) =>
    id === "global"
      ? { id, scope: id, edges: regions.map((region) => edgeOf(region.id)) }
      : { id, scope: `region:${id}`, edges: [edgeOf(id)] },
  );
}

/** Returns the groups that still do not accept writes, each with the reason. */
export async function awaitGroups(
  groups: readonly AskedGroup[],
  { withinMs, token, progress, signal, lost = new Map() }: GroupPatience,
): Promise<ReadonlyMap<string, string>> {
  const deadline = Date.now() + withinMs;
  const awaited = groups.filter(({ id }) => !lost.has(id));
  const missing = new Map(awaited.map(({ id }) => [id, "has not been asked yet"]));
  const tell = (): void => {
    const waiting = missing.size === 0 ? "" : `, waiting for ${someOf([...missing.keys()])}`;
    const damaged = lost.size === 0 ? "" : `, databases lost in ${someOf([...lost.keys()])}`;
    progress(`${awaited.length - missing.size}/${groups.length} groups accept writes${waiting}${damaged}`);
  };
  const telling = setInterval(tell, TELLS_EVERY_MS);
  await Promise.all(
    awaited.map(async (group) => {
      for (let turn = 0; ; turn++) {
        const timeoutMs = delayOf(CALL_TIMEOUT, turn);
        const fault = await faultOf(group, group.edges[turn % group.edges.length] ?? "", { token, timeoutMs });
        if (fault === null) break;
        missing.set(group.id, fault);
        if (Date.now() > deadline || signal.aborted) return;
        await sleep(PAUSE_MS);
      }
      missing.delete(group.id);
      tell();
    }),
  );
  clearInterval(telling);
  return new Map([...missing, ...lost]);
}

function someOf(names: readonly string[]): string {
  const others = names.length - NAMES_SHOWN;
  return others > 0 ? `${names.slice(0, NAMES_SHOWN).join(", ")} and ${others} more` : names.join(", ");
}

interface Answer {
  readonly code?: string;
  readonly detail?: string;
  readonly quorum?: { readonly have: number; readonly need: number };
}

function reasonOf({ detail, quorum }: Answer, status: number): string {
  if (!quorum) return detail ?? `its edge answers ${status}`;
  return quorum.have < quorum.need ? `${quorum.have} of ${quorum.need} votes` : "no leader";
}

/** Returns why the group does not accept writes, or null if it does. */
async function faultOf(
  { scope }: AskedGroup,
  edge: string,
  { token, timeoutMs }: { readonly token: () => Promise<string>; readonly timeoutMs: number },
): Promise<string | null> {
  try {
    const response = await fetchAsMpreg(`${edge}${REFUSED_WRITE.path}?scope=${encodeURIComponent(scope)}`, {
      method: "PUT",
      headers: {
        authorization: `Bearer ${await token()}`,
        "content-type": "application/json",
        "if-match": REFUSED_WRITE.version,
      },
      body: "null",
      signal: AbortSignal.timeout(timeoutMs),
    });
    const answer = (await response.json()) as Answer;
    return answer.code === REFUSED_WRITE.code ? null : reasonOf(answer, response.status);
  } catch (error) {
    if (error instanceof Error && error.name === "TimeoutError") return `no answer within ${timeoutMs / 1_000} s`;
    return `its edge does not answer: ${messageOf(error)}`;
  }
}
