/** In Consul, a session without a TTL lives as long as its node. So the agent renews such sessions while it runs. */
import { setTimeout as sleep } from "node:timers/promises";
import { AGENT_SESSION_MS, ConsulError, durationMs } from "../../../hub-core/consul/index.ts";
import type { Upstream } from "./upstream.ts";

/**
 * Keeps renewing a new session, unless the first renewal shows that it has a TTL and is the client's to renew. Never
 * rejects.
 */
export async function keepSession(upstream: Upstream, id: string, headers: Headers, stop: AbortSignal): Promise<void> {
  while (!stop.aborted) {
    try {
      const response = await upstream.call(`/v1/session/renew/${id}`, { method: "PUT", headers, signal: stop });
      const [{ TTL }] = (await response.json()) as [{ TTL: string }];
      if (durationMs(TTL) > 0) return;
    } catch (error) {
      if (error instanceof ConsulError && (error.status === 403 || error.status === 404)) return;
    }
    await sleep(AGENT_SESSION_MS / 4, null, { ref: false });
  }
}
