/** A real site process that follows a region which the caller edits. It needs no hub. */
import { once } from "node:events";
import { mkdtemp, rm } from "node:fs/promises";
import { createServer, type Server } from "node:http";
import type { AddressInfo, Server as TcpServer } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { json } from "node:stream/consumers";
import type { FeedRequest } from "../../hub-core/services/store/feed.ts";
import { openSharedSocket } from "../../infra/base/runtime/shared-socket.ts";
import { SiteProcesses } from "../../infra/base/runtime/site-processes.ts";
import { LEASES_PATH } from "../../lib/single-active/lease-call.ts";
import { HERE, PEER_KEY, type TestRegion } from "../../workers/site/region.test-helper.ts";

export interface SiteProcess {
  readonly url: string;
  readonly pid: number;
  stop(): Promise<void>;
}

const LOOPBACK = "127.0.0.1";
const SETTINGS = {
  peerKey: PEER_KEY,
  previousPeerKey: undefined,
  authorities: [],
  publicClusters: false,
  trustedProxies: [],
  logLevel: "error",
};

/** Returns the server's origin. */
export async function listen(server: TcpServer): Promise<string> {
  await once(server.listen(0, LOOPBACK), "listening");
  return `http://${LOOPBACK}:${(server.address() as AddressInfo).port}`;
}

export function feedOf(region: TestRegion): Server {
  return createServer(async (request, response) => {
    const asked = (await json(request)) as FeedRequest;
    response.end(JSON.stringify(request.url === LEASES_PATH ? region.leases() : region.answer(asked)));
  });
}

export async function startSite(region: TestRegion, runtime: "node" | "workerd" = "workerd"): Promise<SiteProcess> {
  const feed = feedOf(region);
  const [url, home, edge, site] = await Promise.all([
    listen(feed),
    mkdtemp(join(tmpdir(), "mpreg-site-")),
    openSharedSocket(LOOPBACK, 0),
    openSharedSocket(LOOPBACK, 0),
  ]);
  const processes = new SiteProcesses(
    {
      runtime,
      home,
      count: 1,
      sockets: { edge: edge.fd, site: site.fd },
      regions: () => [{ id: "region", url, coordinates: HERE }],
      output: console.error,
      log: console.error,
      changed: () => undefined,
    },
    SETTINGS,
  );
  await processes.start();
  return {
    url: `http://${LOOPBACK}:${site.port}`,
    pid: processes.pids[0] as number,
    async stop() {
      const stopped = processes.stop(0);
      await Promise.all([edge.close(stopped), site.close(stopped)]);
      feed.close().closeAllConnections();
      await rm(home, { recursive: true, force: true });
    },
  };
}
