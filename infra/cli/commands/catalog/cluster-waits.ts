/** Waits until clusters are out of use or back in use, as for `--wait` of `mpreg clusters drain` and `undrain`. */
import type { Cluster } from "../../../../client/answers.ts";
import type { ListedService, SiteList } from "../../../../hub-core/apply/answers.ts";
import { SERVICE_DEFAULTS } from "../../../../hub-core/services/declaration/service-defaults.ts";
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

/**
 * Returns once the application may be stopped without a visitor noticing. `mayDrain` runs after the refusals, and
 * returns true if the user has accepted that a service loses its last healthy cluster.
 */
export async function drainAndWait(
  target: Target,
  cluster: Cluster,
  timeoutMs: number,
  mayDrain?: () => Promise<boolean>,
): Promise<Cluster> {
  const { cluster_id: id, namespace } = cluster;
  const sites = (): Promise<SiteList> => sitesOf(target, namespace);
  const need = needFor(id, await sites());
  if (need) throw new CommandError(`${need}. Nothing was changed. Without --wait, it is drained in any case`);
  if (target.servers)
    await (await import("../../../../addons/servers/cli/project-servers.ts")).refuseClosedMesh(cluster.region);
  const acceptsOutage = (await mayDrain?.()) ?? false;
  const drained = await callOk(target, ({ api }) => api.clusters[":id"].drain.$post(inputOf(id)));
  const known = new Spell();
  const unused = new Spell();
  const failed = new Spell();
  await waitFor(timeoutMs, `${id} stays drained, but may still be in use`, async () => {
    const [use, list] = await Promise.all([useOf(target, id), sites()]);
    const { views, spread_ms, report_ms } = use;
    const lost = needFor(id, list);
    if (lost) throw new CommandError(`${lost}. It is drained, so run mpreg clusters undrain ${id} now`);
    const lagging = laggards(use, ({ state }) => state === "draining" || state === "maintenance");
    const hasSpread = known.lasts(lagging === null, spread_ms);
    const holder = lagging ?? holderOf(id, views, list, acceptsOutage);
    const isReported = unused.lasts(hasSpread && holder === null, report_ms);
    if (holder) return holder;
    if (!isReported)
      return { text: `the last requests arrive and end, in about ${seconds(spread_ms + report_ms)}`, isTimed: true };
    if (isBusy(use)) return { text: "a request is still under way" };
    // Only the application sees the callers of routes and DNS.
    const open = await openRequestsAt(target, id, views);
    // A failed application cannot take its last number back, so its requests get the time that a request may take.
    const hasFailed = views.some(({ readiness }) => readiness?.fault);
    if (failed.lasts(hasFailed, SERVICE_DEFAULTS.timeout_ms) || !open) return null;
    return { text: `the application reports ${open} open request${open > 1 ? "s" : ""}`, isTimed: hasFailed };
  });
  return drained;
}

/** A hub of 0.6.0 gives the number only in the cluster's record, which may be behind. */
async function openRequestsAt(target: Target, id: string, views: readonly UseView[]): Promise<number> {
  const atOwner = views.find(({ in_flight }) => in_flight !== undefined)?.in_flight;
  return atOwner ?? (await callOk(target, ({ api }) => api.clusters[":id"].$get(inputOf(id)))).in_flight;
}

/** Returns once no request is under way at the clusters. Call it when no edge or site sends them new ones. */
export async function awaitIdle(
  target: Target,
  ids: readonly string[],
  timeoutMs: number,
  outcome: string,
): Promise<void> {
  const startedAt = performance.now();
  const busy = new Set(ids);
  await waitFor(timeoutMs, outcome, async () => {
    for (const id of busy) {
      const waitedMs = performance.now() - startedAt;
      const use = await useOf(target, id);
      if (waitedMs < use.report_ms)
        return { text: `the last requests end, in about ${seconds(use.report_ms)}`, isTimed: true };
      const obstacle = isBusy(use) ? { text: `a request is still under way at ${id}` } : laggards(use, () => true);
      if (obstacle) return obstacle;
      busy.delete(id);
    }
    return null;
  });
}

function isBusy({ views, report_ms }: ClusterUse): boolean {
  return views.some(({ idle_ms }) => idle_ms !== null && idle_ms < report_ms);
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

/** A declared service of the cluster. Only such a service can have cookies or an active cluster. */
interface Offer extends ListedService {
  readonly own: ListedService["clusters"][number];
  /** The other healthy clusters. */
  readonly others: ListedService["clusters"];
  /** A host of an open site. Undefined if the service has no site. */
  readonly host: string | undefined;
}

/** Leaves out the services whose sites are all in maintenance. */
function offersOf(id: string, { sites, services }: SiteList): Offer[] {
  return services.flatMap((service) => {
    const own = service.clusters.find(({ cluster_id }) => cluster_id === id);
    const itsSites = sites.filter((site) => servicesOf(site).includes(service.name));
    const host = itsSites.find((site) => !site.maintenance_since)?.hosts[0];
    if (!own || (itsSites.length > 0 && host === undefined)) return [];
    return { ...service, own, others: service.clusters.filter((each) => each.healthy && each !== own), host };
  });
}

/** Explains why a service cannot do without the cluster. */
function needFor(id: string, list: SiteList): string | null {
  for (const { name, active, own, others, host } of offersOf(id, list)) {
    if (!others[0]) {
      // A service without a site cannot be closed first, so the guard asks about its last copy.
      if (host === undefined) continue;
      return `${name} has no healthy copy besides ${id}. Start another, or run mpreg maintenance on ${host}`;
    }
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
function holderOf(id: string, views: readonly UseView[], list: SiteList, acceptsOutage: boolean): Obstacle | null {
  const offers = offersOf(id, list);
  // A promotion may still need the old cluster's database.
  const led = offers.find(
    ({ active, others }) => active?.change || (active?.cluster_id === id && (others.length > 0 || !acceptsOutage)),
  );
  if (led) return { text: `no other cluster of ${led.name} is active yet` };
  const records = views.flatMap(({ dns }) => dns);
  const named = records.find(({ clear_in_ms }) => clear_in_ms === null);
  if (named) return { text: `DNS still names it for ${named.host}${named.stays ? ` (${named.stays})` : ""}` };
  const cachedMs = Math.max(0, ...records.map(({ clear_in_ms }) => clear_in_ms ?? 0));
  if (cachedMs > 0) return { text: `resolvers may keep its address for ${seconds(cachedMs)}`, isTimed: true };
  // Visitors leave a stopped version in spite of their cookie.
  const keeps = offers.some(({ own }) => own.withheld !== "stopped");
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
