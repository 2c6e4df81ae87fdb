/** Composes a region's edge. No other file of the edge imports the features. */
import type { Hono } from "hono";
import type { BlankEnv, ExtractSchema } from "hono/types";
import { edgeWith } from "./dispatch/edge.ts";
import type { apiGroups } from "./dispatch/routes.ts";
import { features } from "./features.ts";
import type { ForClients } from "./filters/http/index.ts";

export const edge = edgeWith(features);

type Group = ReturnType<typeof apiGroups<(typeof features.routes)[number]>>[number];

/** For typed clients: `hc<Api>(url)`. */
export type Api = Hono<BlankEnv, ForClients<ExtractSchema<Awaited<ReturnType<Group["load"]>>>>>;
