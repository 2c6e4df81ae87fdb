/** Writes and edits the servers' clusters in the sites file. Comments and all other keys stay. */
import {
  Document,
  isMap,
  isScalar,
  isSeq,
  type Node,
  parseDocument,
  type Scalar,
  visit,
  type YAMLMap,
  type YAMLSeq,
} from "yaml";
import type { Declaration } from "../../../client/sites.ts";
import { escapeTexts } from "../../../hub-core/base/config/to-text.ts";
import { nodeAddressOf, nodeEndpoint } from "../../../hub-core/base/network/endpoint-address.ts";
import { sitesFileSchema } from "../../../hub-core/services/files/sites-file.ts";
import { oneLineEach } from "../../../infra/deploy/first-files.ts";
import type { Roster, Server } from "./join-file.ts";

export function firstSitesText(hosts: readonly string[], check: string, { servers, ports }: Roster): string {
  const clusters = servers.map(({ name, place, address }) => ({
    id: `web-${name}`,
    place,
    region: name,
    endpoints: ports.map((port) => nodeEndpoint(address, port)),
  }));
  // No public authority certifies these names.
  const isPublic = hosts.some((host) => !/\.(localhost|local|internal|lan|home\.arpa|\d+)$/.test(host));
  const file = new Document({
    sites: [{ hosts, service: "web", ...(isPublic && { https_only: true }) }],
    services: [{ name: "web", host_header: "site", affinity: "cookie", drain_time: "30s", check, clusters }],
  });
  file.commentBefore =
    " Your site. After a change, run mpreg apply.\n ADDRESS.node.internal is the loopback interface of that server. mpreg servers edits these clusters.";
  escapeTexts(file, sitesFileSchema);
  return oneLineEach(file, [["sites"], ["services", 0, "clusters"]]);
}

/** Adds a cluster to each service that runs on all of the `others`. */
export function withServer(text: string, server: Server, others: readonly Server[]): string {
  return edited(text, (clusters, service, file) => {
    const on = ({ address }: Server): Node[] => clusters.items.flatMap((each) => endpointsAt(each, address));
    if (on(server).length > 0 || others.some((other) => on(other).length === 0)) return;
    const model = clusters.items.findLast((each) => endpointsAt(each, others.at(-1)?.address).length > 0) as YAMLMap;
    const { coordinates: _coordinates, ...keys } = model.toJS(file);
    const endpoints = endpointsAt(model, others.at(-1)?.address).map((each) => each.toJS(file));
    // The default region is that of the nearest hub, and the server's own has not joined yet.
    const cluster = { ...keys, id: `${service}-${server.name}`, place: server.place, region: server.name, endpoints };
    const added = file.createNode(cluster, { flow: model.flow ?? false });
    move(added, others.at(-1)?.address, server);
    clusters.add(added);
  });
}

export function withAddress(text: string, former: Server, server: Server): string {
  return edited(text, (clusters) => move(clusters, former.address, server));
}

export function withoutServer(text: string, { address }: Server): string {
  return edited(text, (clusters) => {
    clusters.items = clusters.items.filter((cluster) => {
      const gone: unknown[] = endpointsAt(cluster, address);
      if (gone.length === 0) return true;
      const list = (cluster as YAMLMap).get("endpoints", true);
      if (!isSeq(list)) return false;
      list.items = list.items.filter((endpoint) => !gone.includes(endpoint));
      return list.items.length > 0;
    });
  });
}

/** The ids of the clusters that have an endpoint on the server. */
export function clustersOn({ services = [] }: Declaration, { address }: Server): string[] {
  const isOwn = (each: string | { readonly url: string }): boolean =>
    nodeAddressOf(typeof each === "string" ? each : each.url) === address;
  return services.flatMap(({ clusters = [] }) =>
    clusters.flatMap(({ id, endpoints }) => (endpoints.some(isOwn) ? id : [])),
  );
}

function edited(text: string, edit: (clusters: YAMLSeq, service: string, file: Document) => void): string {
  const file = parseDocument(text, { merge: true });
  const before = file.toString({ lineWidth: 0 });
  visit(file, {
    Map(_, service): void {
      const clusters = service.get("clusters");
      if (isSeq(clusters)) edit(clusters, String(service.get("name") ?? "web"), file);
    },
  });
  const after = file.toString({ lineWidth: 0 });
  return after === before ? text : after;
}

function endpointsAt(cluster: unknown, address: string | undefined): Node[] {
  const list: unknown = isMap(cluster) ? cluster.get("endpoints", true) : null;
  return (isSeq(list) ? list.items : [list]).filter((each): each is Node =>
    isUrlAt(isMap(each) ? each.get("url", true) : each, address),
  );
}

function isUrlAt(node: unknown, address: string | undefined): node is Scalar<string> {
  return isScalar(node) && nodeAddressOf(withPort(String(node.value))) === address;
}

/** The port may be a variable. */
function withPort(endpoint: string): string {
  return endpoint.replace(/:\$.*/, ":1");
}

/** Changes every URL, because a cluster's check may name its server too. */
function move(root: Node, from: string | undefined, { address }: Server): void {
  const { hostname } = new URL(nodeEndpoint(address, 1));
  visit(root, {
    Scalar(_, url): void {
      if (isUrlAt(url, from)) url.value = url.value.replace(/\/\/[^:/]+/, `//${hostname}`);
    },
  });
}
