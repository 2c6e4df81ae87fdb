/** Merges several event sources into one stream of Server-Sent Events. */
import type { TextSource } from "../../../../lib/http/text-stream.ts";
import { authorize } from "../../filters/auth/index.ts";
import type { Call } from "../../filters/edge-env.ts";
import { problemBody } from "../../filters/http/index.ts";
import type { EventBatch, Source } from "../../isolate/watch/source.ts";
import { NOT_CURRENT, opening, problemEvent, statusEvent, written } from "./event-stream.ts";

interface SourceResult {
  readonly of: number;
  readonly batch: Awaited<ReturnType<Source["next"]>>;
}

export function merged(c: Call, sources: readonly Source[], withStatus: boolean): TextSource {
  const positions = sources.map(({ from }) => from);
  const waiting = new Map<number, Promise<SourceResult>>();
  let state: "new" | "open" | "over" = "new";
  const lags = sources.map((source) => source.lag());
  let reported: ReturnType<Source["lag"]> = lags.includes("cut_off") ? "cut_off" : "behind";
  const report = (): string => {
    const before = reported;
    reported = lags.includes("cut_off") ? "cut_off" : lags.find(Boolean);
    if (!withStatus) return reported === "cut_off" ? NOT_CURRENT : "";
    return reported === before ? "" : statusEvent(reported);
  };
  const tell = (of: number, batch: EventBatch): string => {
    const idAt = (position: string) => positions.with(of, position).join();
    const lines = written(batch, idAt);
    positions[of] = batch.position;
    lags[of] = sources[of]?.lag();
    return lines;
  };
  const begin = (): string => {
    state = "open";
    const begun = (withStatus ? statusEvent(reported) : "") + opening(positions.join());
    return begun + sources.map(({ first }, of) => (first.told.length > 0 ? tell(of, first) : "")).join("") + report();
  };
  const end = (): void => {
    if (state !== "over") for (const source of sources) source.cancel();
    state = "over";
  };
  const next = async (): Promise<string | null> => {
    for (const [of, source] of sources.entries())
      if (!waiting.has(of))
        waiting.set(
          of,
          source.next().then((batch) => ({ of, batch })),
        );
    const { of, batch } = await Promise.race(waiting.values());
    waiting.delete(of);
    // Check the token again, because it may have expired during the stream.
    const refusal = await authorize(c, "viewer");
    if (state === "over") return null;
    if (!refusal && batch?.ok) return tell(of, batch.value) + report();
    end();
    const problem = refusal ?? (batch?.ok === false ? batch.problem : null);
    // Close without an error if the hub left or the subrequest limit is near, so that the client resumes.
    return problem === null || problem.code === "hub_left" ? null : problemEvent(problemBody(problem));
  };
  return {
    read: () => (state === "open" ? next() : Promise.resolve(state === "new" ? begin() : null)),
    // Resolve only when the polls have ended, because a session counts the watch towards its limit until then.
    async cancel() {
      end();
      await Promise.allSettled(waiting.values());
    },
  };
}
