/** Connects a node to its site processes, its gateway and its Caddy. */

import { availableParallelism } from "node:os";
import { dirname, join, resolve } from "node:path";
import type { NodeFile } from "../../../hub-core/base/config/index.ts";
import { addressOf } from "../../../hub-core/base/network/endpoint-address.ts";
import { allHosts, type SiteRegion } from "../../../hub-core/sites/site-hosts.ts";
import type { Gate } from "../../../infra/base/runtime/gate.ts";
import { Gateway } from "../../../infra/base/runtime/gateway.ts";
import type { Secrets } from "../../../infra/base/runtime/secrets.ts";
import { Sites } from "../../../infra/base/runtime/sites.ts";
import type { TunnelLink } from "../../../infra/base/runtime/workerd-config.ts";
import { Caddy, caddyHome } from "./caddy/caddy.ts";
import type { Question } from "./caddy/certificates.ts";
import { SOCKETS } from "./caddy/config.ts";
import { beside, type Certificates, readKeyPair } from "./certificates.ts";
import { publicAddresses } from "./entrance.ts";
import { bindAddress } from "./metrics-port.ts";
import type { NodeLog } from "./node-log.ts";
import type { NodeMesh } from "./node-mesh.ts";
import { mayAskPrivately } from "./private-clusters.ts";

/** The settings that change when the node restarts its hub. */
export interface HubRun {
  /** Null while the hub's process is not running. */
  url: string | null;
  authorities: readonly string[];
  /** Undefined until the certificates have been read. */
  keyPair?: Certificates["keyPair"];
}

interface Surroundings {
  readonly node: NodeFile;
  /** The path of the node file. */
  readonly file: string;
  readonly home: string;
  /** In a mesh, they change while the node runs. */
  readonly keys: Secrets;
  readonly mesh?: NodeMesh | undefined;
  readonly gate: Gate;
  readonly run: HubRun;
  readonly log: NodeLog;
}

export async function openGateway({ node, home, gate, keys, run, log }: Surroundings): Promise<Gateway | undefined> {
  const { tunnels, listenHost, settings } = node;
  if (tunnels === null) return undefined;
  return Gateway.open({
    home: join(home, "gateway"),
    gate,
    listen: { host: bindAddress(listenHost), port: tunnels.port },
    url: tunnels.url ?? String(tunnels.port),
    settings: () =>
      run.keyPair === undefined
        ? null
        : {
            peerKey: keys.peerKey,
            previousPeerKey: keys.previousPeerKey,
            logLevel: settings.monitoring.logLevel,
            keyPair: run.keyPair,
            authorities: run.authorities,
          },
    output: (line) => log.fromRuntime(line),
    log: (line) => log.about("runtime")("warn", line),
  });
}

export function openSites(
  { node, file, home, keys, mesh, run, log }: Surroundings,
  tunnels: TunnelLink | undefined,
): Promise<Sites> {
  const { sites, settings } = node;
  return Sites.open({
    runtime: "node",
    home: join(home, "sites"),
    count: sites.processes ?? availableParallelism(),
    tunnels,
    caddyPath: node.caddy ? join(caddyHome(home), SOCKETS.sites) : undefined,
    listen: sites.port === null ? undefined : { host: bindAddress(sites.host), port: sites.port },
    settings: () => ({
      peerKey: keys.peerKey,
      previousPeerKey: keys.previousPeerKey,
      authorities: run.authorities,
      mesh: mesh?.settings,
      meshListener: node.caddy ? mesh?.listener : undefined,
      publicClusters: !mayAskPrivately(node),
      trustedProxies: sites.trustedProxies,
      accessLog: sites.accessLog && resolve(dirname(file), sites.accessLog),
      logLevel: settings.monitoring.logLevel,
    }),
    edge: () => run.url,
    regions: (hubs) => regionsOf(node, run.url, hubs),
    output: (line) => log.fromRuntime(line),
    log: (line) => log.about("sites")("warn", line),
  });
}

export async function openCaddy(
  { node, file, home, mesh, log }: Surroundings,
  sites: Sites,
): Promise<Caddy | undefined> {
  const { caddy: settings } = node;
  if (!settings || !mesh) return undefined;
  const topic = "certificates";
  const caddy = await Caddy.open({
    home: caddyHome(home),
    settings: { ...settings, acmeRoot: settings.acmeRoot && beside(file, settings.acmeRoot) },
    own: settings.certificates.map(
      ({ cert, key }) =>
        () =>
          readKeyPair(beside(file, cert), beside(file, key), "caddy.certificates"),
    ),
    hosts: () => allHosts(sites.link.hosts),
    addresses: publicAddresses(node),
    self: addressOf(node.hub.address).host,
    peers: () =>
      regionsOf(node, null, sites.hubs)
        .slice(1)
        .map(({ url }) => addressOf(url).host),
    ask: (peer, question) => mesh.ask(peer, topic, question),
    output: (line) => log.fromRuntime(`Caddy: ${line}`),
    log: log.about("tls"),
  });
  mesh.answer(topic, (question) => caddy.certificates.answer(question as Question));
  return caddy;
}

/** The node's own edge comes first. The seeds follow the known hubs, because they help even if this hub never ran. */
export function regionsOf(
  { hub, seeds }: Pick<NodeFile, "hub" | "seeds">,
  ownUrl: string | null,
  hubs: readonly SiteRegion[],
): SiteRegion[] {
  const { region, coordinates, address } = hub;
  const others = [...hubs, ...seeds.map(({ hubId, url }) => ({ id: hubId ?? url, url, coordinates }))];
  const distinct = others.filter(({ url }, i) => url !== address && others.findIndex((each) => each.url === url) === i);
  // The traffic lists visitors under the first id, and the proxy lists them under the region.
  return [{ id: region, url: ownUrl ?? address, coordinates }, ...distinct];
}
