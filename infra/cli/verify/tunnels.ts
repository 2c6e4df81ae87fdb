/** Opens a tunnel as an agent does, and has each edge send a request through it. Its only endpoint is a server that echoes. */
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { Tunnel } from "../../../addons/tunnels/agent/tunnel.ts";
import { nullOn, type Target } from "../../base/api.ts";
import { type Check, type Finding, failed, failureAt, ok } from "./check.ts";
import { mapConcurrently, type Session } from "./session.ts";

export const tunnels: Check = {
  expected: "the gateway accepts a tunnel, and every given edge sends a request through it and gets the response",
  advice:
    "Check that the gateway is deployed with the same MPREG_PEER_KEY, and that no rule of its zone blocks WebSockets.",
  async run(session) {
    const { waitMs, signal } = session.options;
    const edges = (await mapConcurrently(session.options.edges, (edge) => ifItHasGateway(session, edge))).flat();
    const [first] = edges;
    if (!first) return [{ status: "skipped", found: "the federation has no gateway" }];
    let lastLine = "it did not answer";
    const log = (_event: string, line: string): void => {
      lastLine = line;
    };
    const echo = createServer((request, response) => request.pipe(response)).listen(0, "127.0.0.1");
    await once(echo, "listening");
    const urls = edges.map(({ url }) => url);
    const token = async (): Promise<string | null> => first.token;
    const tunnel = new Tunnel(
      { edges: urls, token, coordinates: null, namespace: null, log, stop: signal },
      {
        clusterId: session.id,
        namespace: null,
        endpoints: [`http://127.0.0.1:${(echo.address() as AddressInfo).port}`],
      },
    );
    const startedAt = Date.now();
    tunnel.open();
    try {
      await tunnel.opened(AbortSignal.any([signal, AbortSignal.timeout(waitMs)]));
      if (!tunnel.isOpen) return [failed(`${first.gateway}: ${lastLine}`)];
      const opened = ok(`${first.gateway} accepted a tunnel after ${Date.now() - startedAt} ms`);
      const sent = await mapConcurrently(edges, (edge) =>
        session.eventually(() => sendFrom(session, edge)).catch(failureAt(edge.url)),
      );
      return [opened, ...sent];
    } finally {
      await tunnel.close(0);
      echo.close().closeAllConnections();
    }
  },
};

async function ifItHasGateway(session: Session, edge: Target): Promise<(Target & { gateway: string })[]> {
  const asked = session.call(({ api }) => api.tunnels[":id"].$get({ param: { id: session.id }, query: {} }), { edge });
  const access = await nullOn("tunnels_off", asked);
  return access ? [{ ...edge, gateway: access.gateway }] : [];
}

async function sendFrom(session: Session, edge: Target): Promise<Finding> {
  const startedAt = Date.now();
  const query = { cluster: session.id };
  const result = await session.call(({ admin }) => admin.diagnostics.tunnel.$get({ query }), { edge });
  if (result.error !== null) throw new Error(result.error);
  return ok(`${edge.url}: ${result.bytes} bytes went through it and back in ${Date.now() - startedAt} ms`);
}
