/** Lets an edge learn its round trips to clusters from the requests that it proxies. */
import type { Exchange } from "../../../../lib/paths/path-meter.ts";
import type { EdgeBindings } from "../../filters/edge-env.ts";
import type { Destinations } from "./destinations.ts";

export type Learner = Pick<
  EdgeBindings,
  "clusters" | "deployment" | "keep" | "paths" | "privateNetworks" | "reporter" | "sync" | "telemetry"
>;

export interface Proxied extends Pick<Exchange, "clusterId" | "tookMs" | "headers"> {
  readonly destinations: Pick<Destinations, "question" | "decision" | "mayUse">;
}

export function learnPath(env: Learner, { destinations, clusterId, tookMs, headers }: Proxied): void {
  const { paths } = env;
  const { at } = paths;
  const service = paths.nameOf(destinations.question);
  if (!at || !paths.meter.answered({ service, at, clusterId, tookMs, headers })) return;
  // No visitor waits for the review, so its code is not loaded with the proxy.
  env.keep(import("./path-review.ts").then(({ reviewPaths }) => reviewPaths(env, destinations)));
}
