import { SESSION_HEADER, SESSION_ROUTES, SESSION_VERSION, WATCH_HEADER } from "../../../../lib/session-protocol.ts";
import type { Call } from "../../filters/edge-env.ts";
import { isForwarded } from "../../hub-client/index.ts";

/** Clients try an upgrade only after seeing this header, so an edge that offers no sessions never receives one. */
export function offerSession({ env, req }: Call, headers: Record<string, string>): void {
  if (isForwarded(env.handover) || !SESSION_ROUTES.test(req.path)) return;
  headers[SESSION_HEADER] = SESSION_VERSION;
  if (env.deployment.avoidsOpenCalls) headers[WATCH_HEADER] = "http";
}
