/** Sends the attempts of a `single_active` service, and ends them when their lease ends. */
import type { DurationMs } from "../../hub-core/base/types.ts";
import type { Fence } from "../single-active/fence.ts";
import type { Send } from "./attempt.ts";
import { isSafe } from "./decisions.ts";
import type { Call } from "./failover.ts";
import type { Payload } from "./payload.ts";
import { type Answer, Unsent, type Watch } from "./transport.ts";

/** A page without Content-Length looks like a stream, so a response gets this long before it is closed. */
const PAGE_MS: DurationMs = 1_000;

export function leased<A extends Answer>(
  send: Send<A>,
  { method, transport }: Call<A>,
  payload: Payload,
  fence: Fence,
): Send<A> {
  const isStreamed = payload.kind === "stream";
  return async (target, control) => {
    if (target.cluster_id !== fence.cluster || !fence.isOpen) throw new Unsent();
    // In a planned change, a write that was sent whole gets its answer, because the next cluster cannot repeat it.
    const stop = fence.watch(() => (fence.isPlanned && !isStreamed && !isSafe(method)) || control.abort());
    const answer = await send(target, control).finally(stop);
    const { status, headers } = answer;
    if (status === 101) return transport.tie(answer, (close) => fence.watch(close), fence);
    // Such an exchange ends by itself, and sends nothing more.
    if (!isStreamed && (headers.get("content-length") ?? headers.get("location")) !== null) return answer;
    const graceMs = isStreamed || /^text\/event-stream/i.test(headers.get("content-type") ?? "") ? 0 : PAGE_MS;
    const watch: Watch = (close) => {
      control.signal.addEventListener("abort", close);
      return fence.watch(() => control.abort(), graceMs);
    };
    return transport.tie(answer, watch, fence);
  };
}
