/** Formats resumable Server-Sent Events (HTML standard §9.2). */
import type { WatchStatus } from "../../../../lib/watch-status.ts";
import type { ProblemBody } from "../../filters/http/index.ts";
import type { EventBatch } from "../../isolate/watch/source.ts";

export const EVENT_STREAM_TYPE = "text/event-stream";
const RETRY_MS = 1_000;

/** Sends an event id immediately, so that a client can resume even before the first event. */
export function opening(position: string): string {
  return `retry: ${RETRY_MS}\n: from ${position}\nid: ${position}\n\n`;
}

/** Formats a batch, or a keep-alive if it is empty. `idAt` maps the source's position to the stream's event id. */
export function written({ told, position }: EventBatch, idAt: (position: string) => string): string {
  const events = told.map((one) => {
    const id = one.position === null ? "" : `id: ${idAt(one.position)}\n`;
    return `${id}event: ${one.event}\ndata: ${one.data}\n\n`;
  });
  return events.length > 0 ? events.join("") : `: nothing new\nid: ${idAt(position)}\n\n`;
}

export function problemEvent(problem: ProblemBody): string {
  return `event: problem\ndata: ${JSON.stringify(problem)}\n\n`;
}

export function statusEvent(reason: WatchStatus["reason"]): string {
  const status: WatchStatus = reason ? { current: false, reason } : { current: true };
  return `event: status\ndata: ${JSON.stringify(status)}\n\n`;
}

/** For a client that has not asked for `status` events, and would take one for a change. */
export const NOT_CURRENT = ": not current, because this region is cut off\n\n";
