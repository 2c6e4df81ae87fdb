/** Entry point of a node's site process. It inherits its sockets and reports its start as workerd does. */

import { realpathSync, writeSync } from "node:fs";
import { dirname, join, relative } from "node:path";
import { ownAnswer } from "../../../../infra/base/http/incoming.ts";
import { HttpServer } from "../../../../infra/base/http/server.ts";
import {
  CADDY_IDLE_MS,
  DRAINS_WITHIN_MS,
  HAND_OVER_SIGNAL,
  untilReplaced,
} from "../../../../infra/base/runtime/hand-over.ts";
import type { NodeSiteConfig } from "../../../../infra/base/runtime/site-launch.ts";
import { SUPERVISOR_SOCKET } from "../../../../infra/base/runtime/workerd-config.ts";
import { bearerToken } from "../../../../lib/http/bearer-token.ts";
import { feedToken, isFeedToken } from "../../../../lib/http/feed-token.ts";
import type { SiteEnv } from "../../../../workers/site/env.ts";
import { MeshClient } from "../../mesh/mesh-client.ts";
import { contextFor, type MeshListener, MeshServer } from "../../mesh/mesh-server.ts";
import { SOCKETS } from "../caddy/config.ts";
import { AccessLog } from "./access-log.ts";
import { FETCH_REGION, MESH, SITE_COPY } from "./bindings.ts";
import { SiteServer } from "./site-server.ts";

const { controlFd, sockets, caddyPath, tunnels, publicClusters, trustedProxies, accessLog } = JSON.parse(
  process.argv[2] as string,
) as NodeSiteConfig;

const env = { ...process.env, SITE_COPY, FETCH_REGION } as unknown as SiteEnv;
const peerKeys = [env.MPREG_PEER_KEY, env.MPREG_PEER_KEY_PREVIOUS ?? []].flat();
const gateway = tunnels && { ...tunnels, key: await feedToken(peerKeys) };
const mesh = MESH ? new MeshClient(MESH, peerKeys) : undefined;
const log = accessLog ? new AccessLog(accessLog) : undefined;
const sites = new SiteServer(env, { isPublicOnly: publicClusters, gateway, mesh }, trustedProxies, log);

const servers = new Map<string, HttpServer>();
for (const [name, fd] of Object.entries(sockets)) {
  const server = new HttpServer((incoming) => sites.serve(incoming, name));
  servers.set(name, server);
  await server.listen({ fd });
}
const supervisor = new HttpServer(async (incoming) => {
  // Any program of the machine can connect, and the regions decide where visitors go.
  const isAllowed = await isFeedToken(bearerToken(incoming.headers.get("authorization")), peerKeys);
  if (isAllowed && incoming.body) await sites.refresh(String(await incoming.body.collect()));
  incoming.respond(ownAnswer(isAllowed ? 200 : 401, [], ""));
});
const port = await supervisor.listen({ host: "127.0.0.1", port: 0 });

const terminated = new Promise((resolve) => process.on("SIGTERM", resolve));
const handedOver = new Promise((resolve) => process.on(HAND_OVER_SIGNAL, resolve));
const replaced = Promise.race([terminated, caddyPath ? handedOver.then(() => untilReplaced(caddyPath)) : handedOver]);
const closed = [...servers].map(async ([name, server]) => {
  const isForCaddy = name === "caddy";
  await Promise.race([terminated, isForCaddy ? replaced : handedOver]);
  await server.close(DRAINS_WITHIN_MS, isForCaddy ? 2 * CADDY_IDLE_MS : 0);
});
void Promise.all([...closed, serveMesh()])
  .then(() => log?.flush())
  .then(() => process.exit(0));
// Nobody reads the log after a hand-over.
for (const output of [process.stdout, process.stderr]) output.on("error", () => undefined);
// As in a Worker, an error on behalf of one visitor must not disconnect all others.
process.on("uncaughtException", (error) => console.error(error));
writeSync(controlFd, `${JSON.stringify({ event: "listen", socket: SUPERVISOR_SOCKET, port })}\n`);

/** This process outlives a restart of the node, and so do the other servers' connections to this machine's applications. */
async function serveMesh(): Promise<void> {
  const listener = JSON.parse(process.env.MPREG_MESH_LISTENER ?? "null") as MeshListener | null;
  if (!MESH || !listener || !caddyPath) return;
  const credentials = { secureContext: contextFor(listener.keyPair), peerKeys };
  const server = new MeshServer({
    applicationPorts: MESH.applicationPorts,
    credentials: () => credentials,
    // The whole path may be too long for a socket.
    supervisor: relative(".", join(realpathSync(dirname(caddyPath)), SOCKETS.mesh)),
  });
  // One site process has the port, and the others wait for it.
  server.listen({ host: listener.host, port: MESH.port }, Number.POSITIVE_INFINITY).catch((error: Error) => {
    // An error without a code only ends the wait.
    if ("code" in error) console.error(`cannot open the mesh port: ${error.message}`);
  });
  await replaced;
  await server.close(DRAINS_WITHIN_MS);
}
