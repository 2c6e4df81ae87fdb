/** Datacenters, servers and members. Regions are the datacenters, and hubs are the servers. */

import { GLOBAL_GROUP } from "../../../hub-core/base/wire/log.ts";
import type { AnswerTo } from "../../../hub-core/hub/index.ts";
import { SOFTWARE_VERSION } from "../../../lib/version.ts";
import { getConsensusStatus } from "../../../workers/edge/handlers/admin/consensus/index.ts";
import { getRegistryStatus } from "../../../workers/edge/handlers/catalog/clusters/index.ts";
import { nearestFirst } from "../../../workers/edge/handlers/integrations/datacenter.ts";
import { type ConsulNode, type Endpoints, nodeId } from "../formats/index.ts";
import { type ConsulCall, type Handler, homeOf } from "./call.ts";
import { nodesOf } from "./catalog/instances.ts";

/** Some clients choose features by the version. This is the lowest on which Nomad places a job with a service. */
const CONSUL_VERSION = "1.8.0";
const REVISION = `mpreg-${SOFTWARE_VERSION}`;
const MEMBER_STATUS: Readonly<Record<string, number>> = { alive: 1, left: 3, failed: 4 };

interface GroupStatus {
  readonly leader: string | null;
  readonly voters: readonly string[];
}

export const STATUS_ENDPOINTS: Endpoints<Handler> = {
  "GET catalog/datacenters": async (call) => {
    const { hubs: known, removed_regions: removed } = await call.api.run(getRegistryStatus);
    const configured = call.api.missingHubs ? call.c.env.deployment.federation.hubs : [];
    const all = [...known, ...configured].filter(({ region }) => !removed.includes(region));
    const hubs = nearestFirst(all, homeOf(call), ({ coordinates }) => coordinates);
    return { body: [...new Set([call.node.datacenter, ...hubs.map(({ region }) => region)])] };
  },
  "GET status/leader": async (call) => {
    const leader = (await globalGroup(call))?.leader;
    return { body: leader ? serverAddress(leader) : "" };
  },
  "GET status/peers": async (call) => ({ body: (await globalGroup(call))?.voters.map(serverAddress) ?? [] }),
  "GET agent/self": async (call) => {
    const { node, namespace } = call;
    const Config = {
      Datacenter: node.datacenter,
      NodeName: node.name,
      NodeID: nodeId(node),
      Revision: REVISION,
      Server: false,
      Version: CONSUL_VERSION,
    };
    const Stats = { consul: { known_servers: String((await knownHubs(call)).length), server: "false" } };
    const Member = memberView(node, "node", "alive");
    // Nomad reads these to keep jobs that need the service mesh off this node.
    const DebugConfig = { ConnectEnabled: false, GRPCPort: -1 };
    return { body: { Config, DebugConfig, Coord: null, Member, Stats, Meta: { namespace } } };
  },
  "GET agent/members": async (call) => {
    const isWan = call.query.has("wan");
    const hubs = (await knownHubs(call)).filter(({ region }) => isWan || region === call.datacenter);
    const servers = hubs.map(({ hub_id: name, region: datacenter, state }) =>
      memberView({ name, address: "", datacenter }, "consul", state),
    );
    const clients = (isWan ? [] : await nodesOf(call, null)).map(({ node, isAlive }) =>
      memberView(node, "node", isAlive ? "alive" : "failed"),
    );
    return { body: [...servers, ...clients] };
  },
};

async function knownHubs({ api }: ConsulCall): Promise<AnswerTo<"registry-status">["hubs"]> {
  return (await api.run(getRegistryStatus)).hubs;
}

async function globalGroup({ api }: ConsulCall): Promise<GroupStatus | undefined> {
  const { groups } = await api.run(getConsensusStatus, { query: { group: GLOBAL_GROUP } });
  return groups[GLOBAL_GROUP];
}

/** Hubs have no address of their own, but clients expect a host and a port. */
function serverAddress(hubId: string): string {
  return `${hubId}:8300`;
}

function memberView(node: ConsulNode, role: "consul" | "node", state: string): object {
  return {
    Name: node.name,
    Addr: node.address,
    Port: 0,
    Tags: { role, dc: node.datacenter, id: nodeId(node), build: `${CONSUL_VERSION}:${REVISION}`, vsn: "2" },
    Status: MEMBER_STATUS[state] ?? MEMBER_STATUS.alive,
    ProtocolMin: 1,
    ProtocolMax: 5,
    ProtocolCur: 2,
    DelegateMin: 2,
    DelegateMax: 5,
    DelegateCur: 4,
  };
}
