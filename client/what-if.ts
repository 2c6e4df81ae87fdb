/** The client's methods that predict. They change nothing, and need no quorum. */
import type { InferRequestType, InferResponseType } from "hono/client";
import type { Call, EdgeApi } from "./typed.ts";

// The published client has no `answers.ts`.
type Simulate = EdgeApi["api"]["simulate"]["$post"];
type ListWeakSpots = EdgeApi["api"]["weak-spots"]["$get"];
export type Supposition = InferRequestType<Simulate>["json"];

export interface WhatIfMethods {
  /**
   * Predicts the clients that would move, their added latency and the loads afterwards.
   * @example const { warnings } = await mpreg.simulate({ drain: ["web-london"] });
   */
  simulate(change: Supposition): Promise<InferResponseType<Simulate, 200>>;
  /** Lists the services that would not survive the loss of a cluster or a region. */
  weakSpots(only?: InferRequestType<ListWeakSpots>["query"]): Promise<InferResponseType<ListWeakSpots, 200>>;
}

export function whatIfMethods(call: Call): WhatIfMethods {
  return {
    simulate: (json) => call(({ api }) => api.simulate.$post({ json })),
    weakSpots: (query = {}) => call(({ api }) => api["weak-spots"].$get({ query })),
  };
}
