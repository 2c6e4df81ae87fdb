/** Entry point of a node's site process. It inherits its sockets and reports its start as workerd does. */

import { writeSync } from "node:fs";
import { bearerToken } from "../../lib/http/bearer-token.ts";
import { feedToken, isFeedToken } from "../../lib/http/feed-token.ts";
import type { SiteEnv } from "../../workers/site/env.ts";
import { ownAnswer } from "../http/incoming.ts";
import { HttpServer } from "../http/server.ts";
import { MeshClient } from "../mesh/mesh-client.ts";
import type { NodeSiteConfig } from "../runtime/site-launch.ts";
import { SUPERVISOR_SOCKET } from "../runtime/workerd-config.ts";
import { AccessLog } from "./access-log.ts";
import { FETCH_REGION, MESH, SITE_COPY } from "./bindings.ts";
import { SiteServer } from "./site-server.ts";

const { controlFd, sockets, tunnels, publicClusters, trustedProxies, accessLog } = JSON.parse(
  process.argv[2] as string,
) as NodeSiteConfig;

const env = { ...process.env, SITE_COPY, FETCH_REGION } as unknown as SiteEnv;
const peerKeys = [env.MPREG_PEER_KEY, env.MPREG_PEER_KEY_PREVIOUS ?? []].flat();
const gateway = tunnels && { ...tunnels, key: await feedToken(peerKeys) };
const mesh = MESH ? new MeshClient(MESH, peerKeys) : undefined;
const log = accessLog ? new AccessLog(accessLog) : undefined;
const sites = new SiteServer(env, { isPublicOnly: publicClusters, gateway, mesh }, trustedProxies, log);

const servers: HttpServer[] = [];
for (const [name, fd] of Object.entries(sockets)) {
  const server = new HttpServer((incoming) => sites.serve(incoming, name === "edge"));
  servers.push(server);
  await server.listen({ fd });
}
const supervisor = new HttpServer(async (incoming) => {
  // Any program of the machine can connect, and the regions decide where visitors go.
  const isAllowed = await isFeedToken(bearerToken(incoming.headers.get("authorization")), peerKeys);
  if (isAllowed && incoming.body) await sites.refresh(String(await incoming.body.collect()));
  incoming.respond(ownAnswer(isAllowed ? 200 : 401, [], ""));
});
const port = await supervisor.listen({ host: "127.0.0.1", port: 0 });

process.once("SIGTERM", () => {
  // The supervisor repeats the signal when it shortens the wait.
  process.on("SIGTERM", () => undefined);
  void Promise.all(servers.map((server) => server.close()))
    .then(() => log?.flush())
    .then(() => process.exit(0));
});
// As in a Worker, an error on behalf of one visitor must not disconnect all others.
process.on("uncaughtException", (error) => console.error(error));
writeSync(controlFd, `${JSON.stringify({ event: "listen", socket: SUPERVISOR_SOCKET, port })}\n`);
