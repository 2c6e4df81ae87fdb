/** The edge with all routes loaded. Node reads them from disk, and a fake clock would run on meanwhile. */
import { type Env, loadParser } from "../../durable-objects/deployment/index.ts";
import { HARMLESS_PATHS } from "../../hub-core/base/config/settings.ts";
import { edge } from "./app.ts";
import { describe, documentOf } from "./dispatch/document.ts";
import { apiGroups } from "./dispatch/routes.ts";
import { type Isolate, isolateOf as isolateWith } from "./filters/isolate.ts";

export const { handle, apps } = edge;
await loadParser();
for (const prefix of apps.prefixes) await apps.at(prefix);

export const describedRoutes = await describe(apiGroups(edge.feature));
export const apiDocument = (): ReturnType<typeof documentOf> =>
  documentOf(describedRoutes, { method: "jwt", open: HARMLESS_PATHS });
export const isolateOf = (env: Env): Isolate => isolateWith(env, edge.feature?.stateOf);
