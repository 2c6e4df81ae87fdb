/** Three Consul servers with data folders. Consul's development mode would not write to disk. */
import type { Workspace } from "../../interop/workspace.ts";
import { until } from "../../planet/local-planet.ts";
import { Http, parsed, type Reply } from "./http.ts";
import { SET_UP } from "./lab.ts";
import { nextPort, urlOf } from "./programs.ts";
import { HEALTH_PATH } from "./services.ts";
import { type Catalog, CHECK_INTERVAL_MS, type Connection, memberFor, type System } from "./system.ts";

const SERVERS = ["consul-a", "consul-b", "consul-c"];

export async function startConsul(workspace: Workspace): Promise<System> {
  const servers = await Promise.all(
    SERVERS.map(async (name) => ({
      name,
      http: await nextPort(),
      server: await nextPort(),
      serf_lan: await nextPort(),
    })),
  );
  const pids = servers.map(({ name, ...ports }) => {
    const config = {
      server: true,
      node_name: name,
      data_dir: name,
      bind_addr: "127.0.0.1",
      client_addr: "127.0.0.1",
      ports: { ...ports, serf_wan: -1, dns: -1, grpc: -1 },
      bootstrap_expect: servers.length,
      retry_join: servers.map(({ serf_lan }) => `127.0.0.1:${serf_lan}`),
      retry_interval: "1s",
      performance: { raft_multiplier: 1 },
      // All clients have the same address.
      limits: { http_max_conns_per_client: 10_000 },
      disable_update_check: true,
      log_level: "error",
    };
    return workspace.start("consul", ["agent", "-config-file", workspace.write(`${name}.json`, JSON.stringify(config))])
      .pid;
  });
  const first = new Http(urlOf(memberFor(servers, 0).http));
  let leader = "";
  await until("Consul has three voters and a leader", SET_UP, async () => {
    type Raft = { Servers: { Node: string; Voter: boolean; Leader: boolean }[] };
    const { Servers } = await first.json<Raft>("GET", "/v1/operator/raft/configuration");
    leader = Servers.find(({ Leader }) => Leader)?.Node ?? "";
    return leader !== "" && Servers.filter(({ Voter }) => Voter).length === servers.length;
  });
  const urls = servers
    .toSorted((a, b) => Number(b.name === leader) - Number(a.name === leader))
    .map(({ http }) => urlOf(http));
  const members = urls.map((url) => new Http(url));
  return {
    stores: [{ name: "Consul", pids, urls, connect }],
    catalogs: [
      { name: "Consul, `stale`", pids, lookUp: healthQuery(members, "stale") },
      { name: "Consul, `cached`", pids, lookUp: healthQuery(members, "cached") },
    ],
    async register({ name, instances }) {
      for (const { port } of instances)
        await first.json("PUT", "/v1/agent/service/register", {
          ID: `${name}-${port}`,
          Name: name,
          Port: port,
          Check: {
            HTTP: urlOf(port) + HEALTH_PATH,
            Interval: `${CHECK_INTERVAL_MS}ms`,
            Timeout: `${CHECK_INTERVAL_MS}ms`,
          },
        });
    },
  };
}

export function healthQuery(members: readonly Http[], query: string): Catalog["lookUp"] {
  return async (service, client) => {
    const path = `/v1/health/service/${service}?passing&${query}`;
    const entries = await memberFor(members, client).json<{ Service: { Port: number } }[]>("GET", path);
    return entries.map(({ Service }) => Service.Port);
  };
}

async function connect(url: string): Promise<Connection> {
  const http = new Http(url);
  const read = (key: string, query: string): Promise<Reply> => http.send("GET", `/v1/kv/${key}?${query}`);
  const valueIn = (reply: Reply): string => atob(parsed<[{ Value: string }]>(reply)[0].Value);
  /** `stale` would be slower, because followers learn late that an isolated write is committed. */
  async function* valuesAfter(key: string, first: Reply): AsyncGenerator<string> {
    for (let last = first; ;) {
      last = await read(key, `index=${last.headers["x-consul-index"]}`);
      yield valueIn(last);
    }
  }
  return {
    put: async (key, value) => parsed(await http.send("PUT", `/v1/kv/${key}`, value)),
    get: async (key) => valueIn(await read(key, "consistent")),
    watch: async (key) => valuesAfter(key, await read(key, "consistent")),
    close: () => http.close(),
  };
}
