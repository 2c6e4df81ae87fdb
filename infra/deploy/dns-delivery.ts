/** Hands hosts with `delivery: dns` over to the hubs. A host keeps its route until its own records lead to working servers. */
import { setTimeout as sleep } from "node:timers/promises";
import type { DnsHost } from "../../hub-core/sites/dns/answers.ts";
import type { Overrides } from "../../lib/proxy/overrides.ts";
import { zoneOf } from "./account.ts";
import { recordsNamed, routesOf } from "./claims.ts";
import { eventually } from "./override-proof.ts";
import type { Routing } from "./routed-sites.ts";
import { deploySiteScript, SitesNotReady } from "./site-step.ts";

/** Cloudflare's documentation allows a changed record this long to reach all data centres. */
const SPREAD_MS = 300_000;

/** Addresses often replace names in the same edit. The site script must reach both until its routes are removed. */
export async function admitNewServers({ step, federation }: Routing, proved: Overrides): Promise<void> {
  const records = { ...step.overrides.records };
  for (const zone of Object.keys(records)) records[zone] = { ...records[zone], ...proved.records[zone] };
  // A former custom domain has had no overrides.
  const routed = Object.entries(proved.zones).filter(([host]) => step.detached.includes(host));
  const overrides = { ...step.overrides, zones: { ...step.overrides.zones, ...Object.fromEntries(routed) }, records };
  if (step.detached.length === 0 || JSON.stringify(overrides) === JSON.stringify(step.overrides)) return;
  const hosts = [...step.hosts.filter((host) => !step.takenOver.includes(host)), ...step.detached, ...step.released];
  await deploySiteScript({ ...step, hosts, overrides, takenOver: [], attach: false }, federation, process.env);
}

/** `keptHosts` asks the hubs. */
export async function handOver(routing: Routing, keptHosts: () => Promise<readonly DnsHost[]>): Promise<void> {
  const { account, step, withinMs, warn } = routing;
  let problems: string[] = [];
  await eventually(withinMs, async () => {
    problems = await keptHosts().then(
      (kept) => step.handedOver.flatMap((host) => problemOf(host, kept) ?? []),
      (error: Error) => [error.message],
    );
    return problems.length === 0;
  });
  if (problems.length > 0)
    throw new SitesNotReady(["the DNS records are not ready, so no route was removed:", ...problems].join("\n  "));
  for (const host of step.handedOver) {
    const zone = await zoneOf(account, host);
    const routes = zone ? await routesOf(account, zone) : [];
    const route = routes.find(({ pattern, script }) => pattern === `${host}/*` && script === step.script.name);
    if (!zone || !route) continue;
    const changes = (await recordsNamed(account, zone.id, host)).map((each) => Date.parse(each.modified_on ?? "") || 0);
    const waitMs = Math.min(withinMs, Math.max(0, ...changes) + SPREAD_MS - Date.now());
    if (waitMs > 0) {
      warn(`${host}: waiting ${Math.ceil(waitMs / 1_000)} s, until all data centres have its new records`);
      await sleep(waitMs);
    }
    await account.api.call("DELETE", `/zones/${zone.id}/workers/routes/${route.id}`);
  }
}

function problemOf(host: string, kept: readonly DnsHost[]): string | null {
  const found = kept.find((each) => each.host === host);
  if (!found) return `the hubs do not keep ${host}. Run mpreg apply with the sites file`;
  const { state, detail, published, addresses } = found;
  const works = addresses.some((each) => each.state === "up" && published.some(({ value }) => value === each.value));
  if (state === "in_sync" && works) return null;
  const reasons = addresses.map(({ value, reason }) => `${value} ${reason}`);
  return `${host}: ${[detail || state, ...reasons].join("; ")}`;
}
