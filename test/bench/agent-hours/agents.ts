/** Agents that report every 5 s over their sockets, 100 at each local hub. */
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import pLimit from "p-limit";
import type { FederationHub } from "../../../hub-core/base/config/index.ts";
import { Random } from "../../../hub-core/base/random.ts";
import { invariant } from "../../../hub-core/base/types.ts";
import { REPORT_EVERY_MS } from "../../../infra/deploy/bill/agent-work.ts";
import { type LocalPlanet, until } from "../../planet/local-planet.ts";
import { AgentSocket } from "./agent-socket.ts";

export const AGENTS_PER_HUB = 100;

/** Runs `measure` while the agents report. Each report moves its load by up to `drift`. */
export async function withAgents<T>(
  planet: LocalPlanet,
  hubs: readonly FederationHub[],
  drift: number,
  measure: () => Promise<T>,
): Promise<T> {
  const server = createServer((_request, response) => response.end("ok")).listen(0, "127.0.0.1");
  await once(server, "listening");
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const random = new Random(1);
  const timers: NodeJS.Timeout[] = [];
  let refused = 0;

  async function start({ id, region, coordinates }: FederationHub, n: number): Promise<void> {
    const edge = `${planet.region(region).url}/hubs/${id}`;
    const agent = await AgentSocket.open(edge, planet.state.tokens.operator, coordinates);
    const services = [{ name: `service-${n}` }];
    const cluster = { cluster_id: `${id}-${n}`, coordinates, endpoints: [{ url }], services };
    // Like a redirected agent, this one stays at its hub.
    const registration = { type: "register", cluster: { ...cluster, ttl_ms: 3 * REPORT_EVERY_MS }, redirects: 1 };
    await until(`${id} takes a cluster`, 60_000, async () => (await agent.ask(registration)).status < 300);
    let load = 0.2 + 0.3 * random.float();
    const report = async (): Promise<void> => {
      load = Math.abs(load + drift * (2 * random.float() - 1));
      const { status } = await agent.ask({ type: "heartbeat", load, in_flight: Math.round(100 * load) });
      if (status >= 300) refused += 1;
    };
    const begin = (): number => timers.push(setInterval(report, REPORT_EVERY_MS));
    timers.push(setTimeout(begin, REPORT_EVERY_MS * random.float()));
  }

  try {
    const all = Array.from({ length: AGENTS_PER_HUB }, (_, n) => hubs.map((hub) => ({ hub, n }))).flat();
    await pLimit(4).map(all, ({ hub, n }) => start(hub, n));
    const result = await measure();
    invariant(refused === 0, `the hubs accept every report, but refused ${refused}`);
    return result;
  } finally {
    for (const timer of timers) clearInterval(timer);
    server.close().closeAllConnections();
  }
}
