/** Sends the requests for a home page through the tunnel of its copy. */

import { withDeadline } from "../../../durable-objects/deadline.ts";
import { USER_AGENT } from "../../../durable-objects/version.ts";
import type { CheckOutcome } from "../../../hub-core/base/checks/outcome.ts";
import type { HomePage } from "../../../hub-core/sites/apply/home-pages.ts";
import { requestOf } from "../../../lib/checks/request.ts";
import { sendThroughTunnel, type Tunnels } from "../../tunnel/send.ts";
import type { Ask } from "./home-page.ts";

/** Only the agent knows why a connection fails, and its check reports that. */
export function askThroughTunnel(tunnels: Tunnels | null, { cluster_id, endpoint, ca }: HomePage): Ask {
  return (check, onHeaders) =>
    withDeadline<CheckOutcome>(check.timeoutMs, async (signal) => {
      const { host, ...headers } = requestOf(check, `${USER_AGENT} mpreg-health-check`).headers;
      const { pathname, search } = new URL(check.url);
      const site = host ? { site: { scheme: headers["x-forwarded-proto"] ?? "https", authority: host } } : {};
      const rules = { host_header: check.visitor?.servername ? "site" : undefined, ca };
      const startedAt = Date.now();
      const response = await sendThroughTunnel(
        tunnels && { ...tunnels, ...site, rules },
        { cluster_id, url: endpoint },
        { rest: pathname.slice(1), search },
        { method: "GET", headers: new Headers(headers), signal, redirect: "manual" },
        false,
      );
      response.body?.cancel().catch(() => undefined);
      onHeaders(response.headers);
      return { kind: "answered", status: response.status, latencyMs: Date.now() - startedAt };
    }).catch((): CheckOutcome => ({ kind: "refused", fault: "failed" }));
}
