/** Waits for an edge's requests in flight before it is stopped. */
import { setTimeout as sleep } from "node:timers/promises";
import type { HubStatus } from "../../../client/answers.ts";
import { fetchAsMpreg } from "../../../client/user-agent.ts";
import type { Access } from "./hub-duties.ts";

type Waiting = HubStatus["edge"];

export interface Patience {
  readonly withinMs: number;
  readonly progress?: (requests: number) => void;
}

const CALL_TIMEOUT_MS = 5_000;
const POLL_MS = 100;
/** Consecutive failed polls after which the edge counts as broken and is no longer waited for. */
const CALLS_UNHEARD = 3;

/**
 * Waits for the requests that started before this call. `hub` can be any hub of the region. Returns false on timeout,
 * or if the edge stops responding while requests are open.
 */
export async function answered(access: Access, hub: string, { withinMs, progress }: Patience): Promise<boolean> {
  const since = Date.now();
  let others = 0;
  let unheard = 0;
  for (;;) {
    const waiting = await waitingAt(access, hub);
    const isOver = Date.now() - since >= withinMs;
    unheard = waiting ? 0 : unheard + 1;
    if (waiting) {
      const { requests, oldest_at } = waiting;
      if (oldest_at === null || Date.parse(oldest_at) >= since) return true;
      if (isOver) return false;
      // The count includes our own status request.
      if (requests - 1 !== others) progress?.(requests - 1);
      others = requests - 1;
    } else if (isOver || unheard === CALLS_UNHEARD) return others === 0;
    await sleep(POLL_MS);
  }
}

/** Returns null if the status request fails. */
async function waitingAt({ url, token }: Access, hub: string): Promise<Waiting | null> {
  try {
    const response = await fetchAsMpreg(`${url}/hubs/${encodeURIComponent(hub)}/api/status`, {
      headers: { authorization: `Bearer ${await token()}` },
      signal: AbortSignal.timeout(CALL_TIMEOUT_MS),
    });
    if (!response.ok) return null;
    return ((await response.json()) as HubStatus).edge;
  } catch {
    return null;
  }
}
