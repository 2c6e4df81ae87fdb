/** `--wait` of `mpreg clusters drain` and `undrain`. */
import type { Cluster } from "../../../../client/answers.ts";
import type { SiteList } from "../../../../hub-core/apply/answers.ts";
import { servicesOf } from "../../../../hub-core/services/declaration/service-hosts.ts";
import type { ClusterUse, UseView } from "../../../../hub-core/services/traffic/answers.ts";
import { sleep } from "../../../../lib/waits.ts";
import { callOk, segment, type Target } from "../../../base/api.ts";
import { CommandError } from "../../../base/errors.ts";
import { endSteps, progress, step } from "../../output.ts";

const POLL_MS = 500;
const CHECK_EVERY_MS = 2_000;

/** The reason for waiting. One whose end is known does not count towards the timeout. */
interface Obstacle {
  readonly text: string;
  readonly isTimed?: boolean;
}

/** Returns once the application may be stopped without a visitor noticing. `mayDrain` runs after the refusals. */
export async function drainAndWait(
  target: Target,
  cluster: Cluster,
  timeoutMs: number,
  mayDrain?: () => Promise<void>,
): Promise<Cluster> {
  const { cluster_id: id, namespace } = cluster;
  const sites = (): Promise<SiteList> => sitesOf(target, namespace);
  const need = needFor(id, await sites());
  if (need) throw new CommandError(`${need}. Nothing was changed. Without --wait, it is drained in any case`);
  if (target.servers)
    await (await import("../../../../addons/servers/commands/project-servers.ts")).refuseClosedMesh(cluster.region);
  await mayDrain?.();
  const drained = await callOk(target, ({ api }) => api.clusters[":id"].drain.$post(inputOf(id)));
  const [known, unused] = [new Spell(), new Spell()];
  await waitFor(timeoutMs, `${id} stays drained, but may still be in use`, async () => {
    const [use, list] = await Promise.all([useOf(target, id), sites()]);
    const { views, spread_ms, report_ms } = use;
    const lost = needFor(id, list);
    if (lost) throw new CommandError(`${lost}. It is drained, so run mpreg clusters undrain ${id} now`);
    const lagging = laggards(use, ({ state }) => state === "draining" || state === "maintenance");
    const hasSpread = known.lasts(lagging === null, spread_ms);
    const holder = lagging ?? holderOf(id, views, list);
    const isReported = unused.lasts(hasSpread && holder === null, report_ms);
    if (holder) return holder;
    if (!isReported)
      return { text: `the last requests arrive and end, in about ${seconds(spread_ms + report_ms)}`, isTimed: true };
    const isBusy = views.some(({ idle_ms }) => idle_ms !== null && idle_ms < report_ms);
    return isBusy ? { text: "a request is still under way" } : null;
  });
  return drained;
}

/** The cluster stays drained until it passes a new check, so that a broken release gets no visitor and causes no alert. */
export async function undrainAndWait(target: Target, cluster: Cluster, timeoutMs: number): Promise<Cluster> {
  const { cluster_id: id, state, health_check } = cluster;
  if (state === "maintenance")
    throw new CommandError(`${id} is in maintenance. First run mpreg clusters maintenance ${id} --end`);
  const startedAt = performance.now();
  let checkAt = startedAt;
  await waitFor(timeoutMs, `${id} was left as it is`, async () => {
    const now = performance.now();
    if (now >= checkAt) {
      checkAt = now + CHECK_EVERY_MS;
      await callOk(target, ({ api }) => api.clusters[":id"].check.$post(inputOf(id)));
    }
    const readiness = (await useOf(target, id)).views.find((view) => view.readiness)?.readiness;
    if (!readiness) return { text: "the cluster's hub does not answer" };
    if (readiness.fault) return { text: `the application is not ready (${readiness.fault})` };
    const isNew = health_check ? readiness.age_ms <= now - startedAt : now - startedAt >= CHECK_EVERY_MS;
    return isNew ? null : { text: "the application is being checked" };
  });
  const undrained = await callOk(target, ({ api }) => api.clusters[":id"].undrain.$post(inputOf(id)));
  const known = new Spell();
  await waitFor(timeoutMs, `${id} is undrained, but may not serve yet`, async () => {
    const use = await useOf(target, id);
    const lagging = laggards(use, (view) => view.state === "passing" || view.state === "warning");
    const absent = use.views.flatMap(({ dns }) => dns).find(({ is_back }) => !is_back);
    if (known.lasts(lagging === null, use.spread_ms))
      return absent ? { text: `DNS does not name it for ${absent.host} yet` } : null;
    return lagging ?? { text: `the change reaches every edge, in about ${seconds(use.spread_ms)}`, isTimed: true };
  });
  await awaitReturn(target, cluster, timeoutMs);
  return undrained;
}

/** Only visitors' requests end an ejection. A quiet or closed site has none, so the timeout is no failure. */
async function awaitReturn(target: Target, { cluster_id: id, namespace }: Cluster, timeoutMs: number): Promise<void> {
  for (const until = performance.now() + timeoutMs; ; await sleep(POLL_MS)) {
    const { services } = await sitesOf(target, namespace);
    const own = services.flatMap(({ clusters }) => clusters).filter((each) => each.cluster_id === id && !each.healthy);
    const [sick] = own.flatMap(({ failing_endpoints = [] }) => failing_endpoints);
    if (!sick) return endSteps();
    const text = `${id} counts as failing until it has served some visitors (${sick.reason})`;
    if (performance.now() >= until) return progress(`warning: ${text}`);
    step(`waiting: ${text}`);
  }
}

/** Explains why a site cannot do without the cluster. */
function needFor(id: string, { sites, services }: SiteList): string | null {
  for (const { name, clusters, active } of services) {
    const host = sites.find((site) => !site.maintenance_since && servicesOf(site).includes(name))?.hosts[0];
    const own = clusters.find(({ cluster_id }) => cluster_id === id);
    if (host === undefined || !own) continue;
    const others = clusters.filter((each) => each.healthy && each !== own);
    if (!others[0])
      return `${name} has no healthy copy besides ${id}. Start another, or run mpreg maintenance on ${host}`;
    if (own.withheld !== "stopped" && others.every(({ withheld }) => withheld && withheld !== own.withheld))
      return `the visitors of ${id} would go to ${others[0].cluster_id}, whose version a canary has ${others[0].withheld}. Update that cluster first`;
    if (active?.cluster_id === id && others.every(({ cluster_id }) => active.former_primaries?.includes(cluster_id)))
      return `${id} is the active cluster of ${name}, and only former primaries could replace it. See mpreg services readmit`;
    if (active?.cluster_id === id && !active.automatic_failover && !active.change)
      return `${id} is the active cluster of ${name}. Choose another with mpreg services promote`;
  }
  return null;
}

/** Finds what still sends visitors to a cluster that every hub knows as drained. */
function holderOf(id: string, views: readonly UseView[], { sites, services }: SiteList): Obstacle | null {
  const open = new Set(sites.flatMap((site) => (site.maintenance_since ? [] : servicesOf(site))));
  const own = services.filter(({ name, clusters }) => open.has(name) && clusters.some((one) => one.cluster_id === id));
  // A promotion may still need the old cluster's database.
  const led = own.find(({ active }) => active?.cluster_id === id || active?.change);
  if (led) return { text: `no other cluster of ${led.name} is active yet` };
  const records = views.flatMap(({ dns }) => dns);
  const named = records.find(({ clear_in_ms }) => clear_in_ms === null);
  if (named) return { text: `DNS still names it for ${named.host}${named.stays ? ` (${named.stays})` : ""}` };
  const cachedMs = Math.max(0, ...records.map(({ clear_in_ms }) => clear_in_ms ?? 0));
  if (cachedMs > 0) return { text: `resolvers may keep its address for ${seconds(cachedMs)}`, isTimed: true };
  // Visitors leave a stopped version in spite of their cookie.
  const keeps = own.some(({ clusters }) => clusters.some((one) => one.cluster_id === id && one.withheld !== "stopped"));
  const keepsMs = keeps ? Math.max(...views.map(({ keeps_ms }) => keeps_ms)) : 0;
  return keepsMs > 0
    ? {
        text: `visitors with its cookie stay for up to ${seconds(keepsMs)}, until the service's drain_time ends`,
        isTimed: true,
      }
    : null;
}

function laggards({ views, silent }: ClusterUse, agrees: (view: UseView) => boolean): Obstacle | null {
  const other = views.find((view) => view.state !== null && !agrees(view));
  if (other) return { text: `the hub ${other.hub_id} knows the cluster as ${other.state}` };
  return silent.length > 0 ? { text: `there is no answer from ${silent.join(", ")}` } : null;
}

/** Measures for how long a condition has held without a break. */
class Spell {
  #since: number | null = null;

  lasts(holds: boolean, ms: number): boolean {
    this.#since = holds ? (this.#since ?? performance.now()) : null;
    return this.#since !== null && performance.now() - this.#since >= ms;
  }
}

async function waitFor(timeoutMs: number, outcome: string, find: () => Promise<Obstacle | null>): Promise<void> {
  for (let waitedMs = 0; ;) {
    const askedAt = performance.now();
    const obstacle = await find();
    if (!obstacle) return endSteps();
    if (!obstacle.isTimed && waitedMs >= timeoutMs)
      throw new CommandError(`${obstacle.text}. ${outcome}. Run the command again, or with a longer --timeout`);
    step(`waiting: ${obstacle.text}`);
    await sleep(POLL_MS);
    if (!obstacle.isTimed) waitedMs += performance.now() - askedAt;
  }
}

function sitesOf(target: Target, namespace: string): Promise<SiteList> {
  return callOk(target, ({ api }) => api.sites.$get({ query: { namespace } }));
}

function useOf(target: Target, cluster: string): Promise<ClusterUse> {
  return callOk(target, ({ api }) => api.traffic.use.$get({ query: { cluster } }));
}

function inputOf(id: string): { param: { id: string }; header: Record<never, never> } {
  return { param: { id: segment(id) }, header: {} };
}

/** Rounds up, so that a countdown prints few lines into a log. */
function seconds(ms: number): string {
  return ms > 90_000 ? `${Math.ceil(ms / 60_000)} min` : `${Math.ceil(ms / 5_000) * 5} s`;
}
