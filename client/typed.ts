/** A typed HTTP client, derived from the edge's route definitions. */
import { type ClientResponse, hc, type InferResponseType } from "hono/client";
import type { Api } from "../workers/edge/app.ts";

/** Placeholder origin. Hono's client only builds the path, and the caller picks the edge. */
export const PATHS_ONLY = "http://edge";

export const typed = (through: typeof fetch) => hc<Api>(PATHS_ONLY, { fetch: through });

export type EdgeApi = ReturnType<typeof typed>;
export type Decision = InferResponseType<EdgeApi["api"]["route"]["$get"], 200>;

type Success = 200 | 201 | 202 | 204;
export type BodyOf<R> =
  R extends ClientResponse<infer T, infer Status, string> ? ([Status] extends [Success] ? T : never) : never;

export type Call = <R extends ClientResponse<unknown, number, string>>(
  made: (edge: EdgeApi) => Promise<R>,
) => Promise<BodyOf<R>>;
