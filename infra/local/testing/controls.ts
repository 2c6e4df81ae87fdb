/** The methods with which a test controls a federation on Miniflare. They run in Node and in the runtime. */
import { fetchAsMpreg } from "../../../client/user-agent.ts";
import { type AskedGroup, awaitGroups } from "../groups.ts";
import { awaitSync } from "../wake.ts";
import type { FederationControls } from "./miniflare-options.ts";

export interface Setup {
  /** The base URL of each region. */
  readonly regions: Readonly<Record<string, string>>;
  /** The hubs of each region. */
  readonly hubs: Readonly<Record<string, readonly string[]>>;
  readonly groups: readonly AskedGroup[];
  readonly readyWithinMs: number;
  /** An admin's token, which also authorizes orders. */
  readonly token: string;
}

export type Order =
  | { readonly action: "inspect" | "kill" | "start" }
  | { readonly action: "cut" | "heal"; readonly from: readonly string[] };

/** A region's answer to every order. */
export interface Condition {
  readonly isCut: boolean;
}

/** Only the wrapper in `in-runtime/region.ts` serves this path. */
export const ORDER_PATH = "/mpreg-testing/orders";

/** The name of the service binding to a region that has no port. */
export const bindingTo = (region: string): string => `REGION:${region}`;

export function controlsOf(setup: Setup, probeToken = async (): Promise<string> => setup.token): FederationControls {
  const ids = Object.keys(setup.regions);
  const known = (region: string): string => {
    if (!ids.includes(region)) throw new Error(`no region ${region}; regions: ${ids.join(", ")}`);
    return region;
  };
  const change = async (action: "cut" | "heal", region: string, other?: string): Promise<void> => {
    if (known(region) === other) throw new Error("name two different regions: faults apply only between regions");
    const others = other === undefined ? ids.filter((id) => id !== region) : [known(other)];
    await Promise.all([
      send(setup, region, { action, from: others }),
      ...others.map((id) => send(setup, id, { action, from: [region] })),
    ]);
  };
  return {
    async ready() {
      await awaitWrites(setup, probeToken);
      await awaitRecords(setup, probeToken);
    },
    killRegion: async (region) => void (await send(setup, known(region), { action: "kill" })),
    startRegion: async (region) => void (await send(setup, known(region), { action: "start" })),
    cutRegion: (region, other) => change("cut", region, other),
    healRegion: (region, other) => change("heal", region, other),
  };
}

async function send({ regions, token }: Setup, region: string, order: Order): Promise<Condition> {
  const init = { method: "POST", headers: { authorization: `Bearer ${token}` }, body: JSON.stringify(order) };
  const failed = `cannot ${order.action} ${region}`;
  const response = await fetchAsMpreg(regions[region] + ORDER_PATH, init).catch((cause: unknown) => {
    const advice = "Check that Miniflare runs all workers. With the vitest plugin, call env.FEDERATION in a test";
    throw new Error(`${failed}, because its Worker does not answer. ${advice}`, { cause });
  });
  if (!response.ok) throw new Error(`${failed}: ${response.status} ${await response.text()}`);
  return (await response.json()) as Condition;
}

/** The probes also start the hubs, because an edge wakes its hubs at its first request. */
async function awaitWrites({ groups, readyWithinMs }: Setup, token: () => Promise<string>): Promise<void> {
  const missing = await awaitGroups(groups, {
    withinMs: readyWithinMs,
    token,
    progress: () => undefined,
    signal: new AbortController().signal,
  });
  if (missing.size === 0) return;
  const reasons = [...missing].map(([group, reason]) => `${group}: ${reason}`);
  throw new Error(["these groups do not accept writes. Check that Miniflare runs all workers", ...reasons].join("\n"));
}

/** No records cross a cut, so waiting would only delay a test that has made one. */
async function awaitRecords(setup: Setup, token: () => Promise<string>): Promise<void> {
  const regions = Object.entries(setup.regions).map(([id, url]) => ({ id, url, hubs: setup.hubs[id] ?? [], token }));
  // A test may replace a region's main module. That region takes no orders, and the others would report a cut.
  const conditions = await Promise.all(
    regions.map(({ id }) => send(setup, id, { action: "inspect" }).catch(() => null)),
  );
  if (!conditions.some((condition) => condition?.isCut)) await awaitSync(regions, () => undefined);
}
