/** The deployed Worker with one more route, which runs a fleet of simulated isolates against its hubs. */
import type { Env } from "../../../durable-objects/deployment/index.ts";
import { sleep } from "../../../lib/waits.ts";
import { isolateOf } from "../../../workers/edge/filters/isolate.ts";
import { namespaceStubs } from "../../../workers/edge/hub-client/index.ts";
import { sites } from "../../../workers/edge/sites/index.ts";
import deployed from "../../../workers/index.ts";
import { Fleet, type Observed } from "./fleet.ts";

export * from "../../../workers/index.ts";

export interface Setup {
  readonly isolates: number;
  readonly rps: number;
  readonly seconds: number;
}

export interface Phase extends Observed {
  /** For each change, the delay at each busy isolate. Null, which is JSON for Infinity, means that it did not arrive. */
  readonly delays: readonly (number | null)[][];
}

export type Result = Readonly<Record<"starting" | "steady", Phase>>;

const RAMP_MS = 20_000;
const SETTLE_MS = 10_000;
const CHANGE_EVERY_MS = 3_000;
const LONGEST_DELAY_MS = 8_000;

export default {
  async fetch(request, env, ctx) {
    if (!request.url.endsWith("/fleet")) return deployed.fetch(request, env, ctx);
    return Response.json(await measure(await request.json(), env, ctx));
  },
} satisfies ExportedHandler<Env>;

async function measure({ isolates, rps, seconds }: Setup, env: Env, ctx: ExecutionContext): Promise<Result> {
  const fleet = new Fleet(isolates, env, ctx);
  const traffic = { path: "/api/route?service=shop", rps };
  for (let i = 0; i < 10; i++) await register(env, `first-${i}`, "shop");
  const phase = async (name: string, changesMs: number, run: Promise<Observed>): Promise<Phase> => ({
    delays: await makeChanges(fleet, env, name, changesMs),
    ...(await run),
  });
  const steadyMs = seconds * 1_000;
  return {
    starting: await phase("starting", RAMP_MS, fleet.run({ ...traffic, rampMs: RAMP_MS, forMs: RAMP_MS + SETTLE_MS })),
    steady: await phase("steady", steadyMs, fleet.run({ ...traffic, forMs: steadyMs + LONGEST_DELAY_MS })),
  };
}

async function makeChanges(fleet: Fleet, env: Env, prefix: string, forMs: number): Promise<number[][]> {
  const delays: Promise<number[]>[] = [];
  for (const until = Date.now() + forMs; Date.now() < until; ) {
    const cluster = `${prefix}-${delays.length}`;
    delays.push(fleet.delaysUntil(cluster, LONGEST_DELAY_MS));
    // A change of the routed service would make all isolates rank its clusters again, and here they share one thread.
    await Promise.all([register(env, cluster, "other"), sleep(CHANGE_EVERY_MS)]);
  }
  return Promise.all(delays);
}

/** Registers at the lowest hub, so that the change must also reach the region's other hubs. */
async function register(env: Env, clusterId: string, name: string): Promise<void> {
  const { deployment, widest } = isolateOf(env, sites.stateOf);
  const cluster = { clusterId, endpoints: [{ url: `https://${clusterId}.example` }], services: [{ name }] };
  const hub = namespaceStubs(env.HUB, deployment.region)(widest.at(-1) as string);
  const reply = await hub.ask({ kind: "cluster-register", cluster, assigned: true });
  if (!reply.ok) throw new Error(reply.problem.detail);
}
