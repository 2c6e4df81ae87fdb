/** Chooses the direct path of a request. */
import type { Awaitable } from "../../../base/awaitable.ts";
import type { EdgeBindings } from "../../filters/edge-env.ts";
import { ROUTE_PATH } from "../../handlers/routing/route/index.ts";
import type { ReceivedRequest } from "./direct-call.ts";
import { directFlag } from "./flag.ts";
import { directKey } from "./key.ts";
import { directLookUp } from "./look-up.ts";
import { directProxy } from "./proxy.ts";
import { directRoute } from "./route.ts";

export type { ReceivedRequest };

interface DirectPath {
  readonly prefix: string;
  /** Returns null to leave the request to the full path, before anything has been done for it. */
  readonly serve: (received: ReceivedRequest, env: EdgeBindings, ctx: object) => Awaitable<Response> | null;
}

const PATHS: readonly DirectPath[] = [
  { prefix: ROUTE_PATH, serve: directRoute },
  { prefix: "/proxy/", serve: directProxy },
  { prefix: "/api/flags/", serve: directFlag },
  { prefix: "/api/state/", serve: directKey },
  { prefix: "/v1/health/", serve: directLookUp },
  { prefix: "/v1/catalog/", serve: directLookUp },
];

/** Returns null if the request must take the full path. */
export function serveDirectly(received: ReceivedRequest, env: EdgeBindings, ctx: object): Awaitable<Response> | null {
  const { pathname } = received.target;
  for (const { prefix, serve } of PATHS) if (pathname.startsWith(prefix)) return serve(received, env, ctx);
  return null;
}
