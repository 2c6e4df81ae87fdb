/** Decides which requests to `/proxy` get a service's `request_headers` (SITE-13). Copies trust whoever sends those. */

import { TOKEN_HEADER } from "../../../../lib/http/bearer-token.ts";
import { hasOwnToken } from "../../../../lib/proxy/upstream-request.ts";
import type { ServiceAccess } from "../../../../lib/visit/visit.ts";
import type { Awaitable } from "../../../base/awaitable.ts";
import { authorize } from "../../filters/auth/index.ts";
import type { Call, EdgeBindings } from "../../filters/edge-env.ts";
import type { HeaderReader, HttpProblem } from "../../filters/http/index.ts";
import { isGateway } from "./visitor.ts";

/** An open `/proxy` checks no token. This checks one that could get the secrets, and returns null if there is none. */
export function identifyForSecrets(
  c: Call,
  headers: HeaderReader,
  service: ServiceAccess,
): Awaitable<HttpProblem | null> {
  const { caller, deployment } = c.env;
  if (caller.role !== null || Object.keys(service.request_headers).length === 0) return null;
  const hasToken =
    headers.get(TOKEN_HEADER) !== null ||
    (service.public && hasOwnToken(headers, deployment.federation.settings.security));
  return hasToken ? authorize(c, "viewer", "namespace") : null;
}

/** The route refuses a caller whose namespaces exclude the service's, so they need no test here. */
export function getsSecrets(
  env: Pick<EdgeBindings, "binding" | "caller">,
  headers: HeaderReader,
  service: ServiceAccess,
): boolean {
  const { role, namespaces } = env.caller;
  if (role === null) return false;
  // Anybody can send the headers of `mpreg.fetch`, and a token that reads everything belongs to a person or a dashboard.
  const isOnlooker = !env.binding && role === "viewer" && (!namespaces || namespaces.includes("*"));
  return service.public || (isGateway(headers, env) && !isOnlooker);
}
