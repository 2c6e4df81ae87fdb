/** Drains, undrains and shuts down hubs. The API calls are idempotent and report progress, so they are polled. */

import { setTimeout as sleep } from "node:timers/promises";
import type * as answers from "../../../client/answers.ts";
import { reasonOf } from "../../../client/errors.ts";
import { fetchAsMpreg } from "../../../client/user-agent.ts";
import { CommandError } from "../errors.ts";
import { all } from "./all.ts";

/** An edge URL and a token for calling hubs through it. */
export interface Access {
  readonly url: string;
  readonly token: () => string | Promise<string>;
}

/** Response of `POST /admin/drain`. */
export type Drain = answers.Drain;

/** Response of `POST /admin/shutdown`. */
export type Departure = answers.Merged<answers.Departure>;

export interface Following<T> {
  readonly withinMs: number;
  /** Called with the first response, and whenever the response changes. */
  readonly progress?: (answer: T) => void;
  readonly signal?: AbortSignal;
  /** Start the operation without waiting for it to finish. */
  readonly once?: boolean;
}

interface Leaving extends Following<Departure> {
  /** If true, a drained hub stays drained after its next start. */
  readonly keepsDrain?: boolean;
  /** If true, the hub refuses to leave a group without a quorum. */
  readonly keepsQuorum?: boolean;
  /** If true, the hub stays a voter of each group that does not need all its voters. */
  readonly keepsVote?: boolean;
}

export class HubRefused extends Error {
  readonly status: number;
  readonly code: string | undefined;

  constructor(hub: string, status: number, detail: string) {
    super(`${hub}: ${status} ${detail}`);
    this.status = status;
    this.code = /^\w+(?=: )/.exec(detail)?.[0];
  }
}

const CALL_TIMEOUT_MS = 10_000;
const POLL_MS = 200;

export function drain(access: Access, hub: string): Promise<Drain> {
  return post(access, hub, "drain");
}

export function undrain(access: Access, hub: string): Promise<Drain> {
  return post(access, hub, "undrain");
}

/** Drains a hub and waits for the handover or the timeout. Returns the last response. */
export function drained(access: Access, hub: string, following: Following<Drain>): Promise<Drain> {
  return follow(() => drain(access, hub), hasHandedOver, following);
}

/**
 * Drains a region from the lowest tier up, because local hubs can only hand over within their region. `progress`
 * receives the latest response of every hub drained so far.
 */
export async function regionDrained(
  access: Access,
  tiers: readonly (readonly string[])[],
  { progress, ...following }: Following<readonly Drain[]>,
): Promise<Drain[]> {
  const latest = new Map<string, Drain>();
  for (const hubs of tiers) {
    // Start draining the whole tier first, so that no hub hands over to one that is about to drain.
    for (const answer of await all(hubs.map((hub) => drain(access, hub)))) latest.set(answer.hub_id, answer);
    const hear = (answer: Drain): void => {
      latest.set(answer.hub_id, answer);
      progress?.([...latest.values()]);
    };
    const last = await all(hubs.map((hub) => drained(access, hub, { ...following, progress: hear })));
    for (const answer of last) latest.set(answer.hub_id, answer);
  }
  return [...latest.values()];
}

export const TIERS = ["local", "regional", "global"] as const;

/** Groups hub ids by tier, lowest first. */
export function byTier(hubs: readonly { readonly id: string; readonly tier: string }[]): string[][] {
  return TIERS.map((tier) => hubs.filter((hub) => hub.tier === tier).map(({ id }) => id));
}

/**
 * Shuts a hub down and waits until it has left, which it does after `withinMs` at the latest. With `once`, it waits
 * only until the hub's groups can do without it, because the hub may refuse until then.
 */
export function departed(access: Access, hub: string, { once, ...following }: Leaving): Promise<Departure> {
  const { withinMs, keepsDrain = false, keepsQuorum = false, keepsVote = false } = following;
  const verb = `shutdown?keep_drain=${keepsDrain}&keep_quorum=${keepsQuorum}${keepsVote ? "&keep_vote=true" : ""}`;
  const ask = (): Promise<Departure> => post(access, hub, verb, { timeout_ms: withinMs });
  const isDone = ({ state, groups }: Departure): boolean =>
    state === "left" || (once === true && (groups.length === 0 || !keepsQuorum));
  return follow(ask, isDone, { ...following, withinMs: withinMs + CALL_TIMEOUT_MS });
}

/** Shuts a region down from the lowest tier up, so that parents can report their children as left instead of failed. */
export async function regionDeparted(
  access: Access,
  tiers: readonly (readonly string[])[],
  following: Leaving,
): Promise<Departure[]> {
  const answers: Departure[] = [];
  for (const hubs of tiers) answers.push(...(await all(hubs.map((hub) => departed(access, hub, following)))));
  return answers;
}

export function hasHandedOver({ handed_over }: Drain): boolean {
  return handed_over;
}

export function unfinishedText({ requests, clusters, groups }: Omit<Departure, "hub_id" | "state" | "told">): string {
  const count = (n: number, what: string): string[] => (n === 0 ? [] : [`${n} ${what}${n === 1 ? "" : "s"}`]);
  const parts = [
    ...count(requests, "request"),
    ...count(clusters, "cluster"),
    ...groups.map((id) => `its role in group ${id}`),
  ];
  return parts.join(", ") || "nothing";
}

async function follow<T>(ask: () => Promise<T>, isDone: (answer: T) => boolean, following: Following<T>): Promise<T> {
  const { withinMs, progress, signal, once } = following;
  const deadline = Date.now() + withinMs;
  let told = "";
  for (;;) {
    const answer = await ask();
    const text = JSON.stringify(answer);
    if (text !== told) progress?.(answer);
    told = text;
    if (once || isDone(answer) || Date.now() >= deadline) return answer;
    await sleep(POLL_MS, undefined, signal && { signal });
  }
}

async function post<T>({ url, token }: Access, hub: string, verb: string, body?: object): Promise<T> {
  const unanswered = (error: unknown): never => {
    const advice = "The request may still take effect. Try again when the hub can be reached.";
    throw new CommandError(`${hub} did not answer through ${url} (${reasonOf(error)}). ${advice}`);
  };
  const response = await fetchAsMpreg(`${url}/hubs/${encodeURIComponent(hub)}/admin/${verb}`, {
    method: "POST",
    headers: { authorization: `Bearer ${await token()}`, "content-type": "application/json" },
    ...(body === undefined ? {} : { body: JSON.stringify(body) }),
    signal: AbortSignal.timeout(CALL_TIMEOUT_MS),
  }).catch(unanswered);
  const text = await response.text().catch(unanswered);
  if (response.ok) return JSON.parse(text) as T;
  throw new HubRefused(hub, response.status, detailOf(text));
}

function detailOf(text: string): string {
  try {
    const { code, detail } = JSON.parse(text) as { readonly code?: string; readonly detail?: string };
    return `${code ?? ""}: ${detail ?? text}`;
  } catch {
    return text.slice(0, 200);
  }
}
