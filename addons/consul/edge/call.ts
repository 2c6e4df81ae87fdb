/** One request to Consul's API, with the node, datacenter and namespace that it refers to. */
import { idSchema } from "../../../hub-core/base/input/schemas.ts";
import type { HubView } from "../../../hub-core/base/machine/catalog-view.ts";
import { impliedNamespace } from "../../../hub-core/base/namespaces.ts";
import { type Coordinates, DEFAULT_NAMESPACE } from "../../../hub-core/base/types.ts";
import { coordinatesOf } from "../../../workers/base/position/index.ts";
import type { Call as ApiCall } from "../../../workers/edge/filters/edge-env.ts";
import { getRegistryStatus } from "../../../workers/edge/handlers/catalog/clusters/index.ts";
import { findDatacenter } from "../../../workers/edge/handlers/integrations/datacenter.ts";
import {
  type Blocking,
  blockingOf,
  type ConsulAnswer,
  ConsulError,
  type ConsulNode,
  type ConsulRequest,
  EDGE_WAIT_MS,
  NODE_HEADER,
} from "../formats/index.ts";
import { mirrorFor, STALE_MS } from "./catalog/mirrored.ts";
import { NativeApi } from "./native-api.ts";

export const NAMESPACE_HEADER = "x-consul-namespace";

export interface ConsulCall extends ConsulRequest {
  readonly c: ApiCall;
  readonly api: NativeApi;
  /** The agent that forwarded the request, or else this edge. */
  readonly node: ConsulNode;
  readonly isFromAgent: boolean;
  /** The parameter `dc`, or else the node's datacenter. */
  readonly datacenter: string;
  readonly namespace: string;
  readonly blocking: Blocking;
}

/** `name` is the part of the path that the endpoint's star stands for. */
export type Handler = (call: ConsulCall, name: string) => Promise<ConsulAnswer>;

type PlacedHub = Pick<HubView, "region" | "coordinates">;

export async function callOf(c: ApiCall, host: string, request: ConsulRequest): Promise<ConsulCall> {
  const { query } = request;
  if (query.has("stale") && query.has("consistent")) throw new ConsulError(400, "Give ?stale or ?consistent, not both");
  const api = new NativeApi(c);
  const named = c.req.header(NODE_HEADER);
  const agent = named === undefined ? null : new URLSearchParams(named);
  const edge = edgeNode(c, host);
  const node = agent ? await agentNode(c, api, agent, edge) : edge;
  const datacenter = query.get("dc") || node.datacenter;
  const { index, waitMs } = blockingOf(query);
  return {
    method: request.method,
    path: request.path,
    query,
    body: request.body,
    c,
    api,
    node,
    isFromAgent: agent?.has("name") ?? false,
    datacenter: datacenter === node.datacenter ? datacenter : await regionNamed(c, api, datacenter),
    namespace: namespaceOf(c, query),
    blocking: { index, waitMs: Math.min(waitMs, EDGE_WAIT_MS) },
  };
}

async function placedHubs(c: ApiCall, api: NativeApi): Promise<readonly PlacedHub[]> {
  const mirror = await mirrorFor(c, STALE_MS);
  return mirror ? [...mirror.hubs()] : (await api.run(getRegistryStatus)).hubs;
}

/** The position of the node's datacenter. It does not depend on the edge, so an agent's failover changes no answer. */
export function homeOf({ c, node }: ConsulCall): Coordinates {
  const { federation, region } = c.env.deployment;
  return (federation.regions.find(({ id }) => id === node.datacenter) ?? region).coordinates;
}

function edgeNode({ env }: ApiCall, host: string): ConsulNode {
  const { id } = env.deployment.region;
  return { name: `edge-${id}`, address: host.startsWith("[") ? host.slice(1, -1) : host, datacenter: id };
}

async function agentNode(c: ApiCall, api: NativeApi, agent: URLSearchParams, edge: ConsulNode): Promise<ConsulNode> {
  // A new agent sends its position to learn its datacenter.
  const position = coordinatesOf(agent.get("latitude"), agent.get("longitude"));
  const hubs = position ? await placedHubs(c, api) : [];
  return {
    name: agent.get("name") ?? edge.name,
    address: agent.get("address") ?? edge.address,
    datacenter: agent.get("datacenter") ?? findDatacenter(c, position, hubs),
  };
}

async function regionNamed(c: ApiCall, api: NativeApi, name: string): Promise<string> {
  const hubs = await placedHubs(c, api);
  if (hubs.some(({ region }) => region === name)) return name;
  const regions = [...new Set(hubs.map(({ region }) => region))].sort();
  const found = regions.find((region) => region.toLowerCase() === name.toLowerCase());
  if (found !== undefined) return found;
  throw new ConsulError(500, `No path to datacenter "${name}". The datacenters are ${regions.join(", ")}.`);
}

/** A token that may not use the default namespace works in its first one, so that clients need no setting for it. */
function namespaceOf(c: ApiCall, query: URLSearchParams): string {
  const { namespaces = null } = c.env.caller;
  const implied = impliedNamespace(namespaces);
  const namespace = query.get("ns") || c.req.header(NAMESPACE_HEADER) || implied || DEFAULT_NAMESPACE;
  if (namespace === DEFAULT_NAMESPACE) return namespace;
  const issue = idSchema.safeParse(namespace).error?.issues[0];
  if (issue) throw new ConsulError(400, `Invalid namespace: ${issue.message}`);
  return namespace;
}
