/** Maintenance belongs to a namespace's head instead of a version, so neither an apply nor a rollback ends it (SITE-32). */
import { answered, type Reply, refused } from "../base/problem.ts";
import { isoTime } from "../base/time/iso-time.ts";
import type { Millis } from "../base/types.ts";
import type { Declaration, DeclaredCluster, Site } from "../services/declaration/declaration.ts";
import { type HostTable, sitesByHost } from "../services/declaration/hosts.ts";
import { exampleOf, servicesOf } from "../services/declaration/service-hosts.ts";
import { PASS_NAME } from "../services/store/feed.ts";
import { type Closure, closureOf, type Head, MAX_CLOSURES } from "../services/store/stored-form.ts";
import type { Maintenance } from "./answers.ts";

const TOO_MANY = refused(
  409,
  "maintenance_impossible",
  `At most ${MAX_CLOSURES} sites of a namespace can be in maintenance. Nothing was changed.`,
);

export interface Switch {
  readonly host: string;
  readonly on: boolean;
  /** Random. It is used unless the site is already in maintenance. */
  readonly pass: string;
}

/** `closures` is null if nothing changes. */
export function switched(
  { namespace, sites }: Declaration,
  head: Head | undefined,
  { host, on, pass }: Switch,
  now: Millis,
): Reply<{ readonly closures: Closure[] | null; readonly shown: Maintenance }> {
  const site = sitesByHost(sites).find(host);
  if (!site)
    return refused(
      404,
      "site_unknown",
      `The namespace ${namespace} has no site with the host ${host}. mpreg sites lists the hosts.`,
    );
  if (on && site.redirect_to)
    return refused(
      409,
      "maintenance_impossible",
      `${host} only redirects. Name the host of ${site.redirect_to} instead.`,
    );
  if (on && site.delivery === "dns") return withoutProxy(site, "Drain its clusters instead");
  const before = closureOf(head, site);
  const after = on ? (before ?? { host: site.hosts[0] as string, since: isoTime(now), pass }) : undefined;
  const closures = [...(head?.closures ?? []).filter((each) => each !== before), ...(after ? [after] : [])];
  if (closures.length > MAX_CLOSURES) return TOO_MANY;
  const checked = URL.parse(String(site.outside_check));
  const origin =
    checked && (checked.hostname === host || host.startsWith("*")) ? checked.origin : `https://${exampleOf(host)}`;
  const shown = {
    hosts: site.hosts,
    since: after?.since ?? null,
    link: after ? `${origin}/?${PASS_NAME}=${after.pass}` : null,
  };
  return answered({ closures: before === after ? null : closures, shown });
}

/** The closures of a backup that this federation neither has nor has ended. */
export function missingClosures(head: Head | undefined, saved: readonly Closure[] = []): Closure[] {
  const { closures = [], reopened_at = "" } = head ?? {};
  return saved.filter(({ host, since }) => since > reopened_at && !closures.some((each) => each.host === host));
}

/** Finds the closures of the next version. `returning` are those that a rollback or a restore brings back. */
export function carriedOver(
  head: Head | undefined,
  present: Declaration,
  wanted: Declaration,
  returning: readonly Closure[],
): Reply<Pick<Head, "closures" | "dormant" | "reopened_at">> {
  const former = sitesByHost(present.sites);
  const serving = wanted.sites.filter(({ service }) => service !== undefined);
  const named = ({ host }: Closure): Site[] => serving.filter(({ hosts }) => hosts.includes(host));
  const closed = new Map(returning.flatMap((closure) => named(closure).map((site) => [site, closure] as const)));
  const dormant = (head?.dormant ?? []).filter((closure) => named(closure).length === 0);
  for (const closure of head?.closures ?? []) {
    const old = former.find(closure.host);
    const heirs = old ? heirsOf(old, former, serving, (service) => namesOf(service, present, wanted)) : [];
    for (const site of heirs) closed.set(site, closure);
    if (heirs.length === 0) dormant.unshift(closure);
  }
  const direct = [...closed.keys()].find(({ delivery }) => delivery === "dns");
  if (direct) return withoutProxy(direct, "First run mpreg maintenance off");
  if (closed.size > MAX_CLOSURES) return TOO_MANY;
  const closures = Array.from(closed, ([{ hosts }, closure]) => ({ ...closure, host: hosts[0] as string }));
  return answered({
    ...(closures.length > 0 && { closures }),
    ...(dormant.length > 0 && { dormant: dormant.slice(0, MAX_CLOSURES - closures.length) }),
    ...(head?.reopened_at && { reopened_at: head.reopened_at }),
  });
}

/** The sites that get the visitors of a closed one. One whose hosts are all new is recognised by its service. */
function heirsOf(
  old: Site,
  former: HostTable<Site>,
  serving: readonly Site[],
  names: (service: string) => string[],
): Site[] {
  const [main = [], ...below] = servicesOf(old).map(names);
  const all = [main, ...below].flat();
  const originsOf = ({ hosts }: Site): Site[] =>
    hosts.flatMap((host) => former.find(host) ?? []).filter(({ service }) => service !== undefined);
  const kept = serving.filter((site) => {
    const origins = originsOf(site);
    if (servicesOf(site).some((name) => all.includes(name))) return origins.includes(old);
    // The site of another application stays open when it takes over a host.
    return origins.every((each) => each === old) && site.hosts.some((host) => old.hosts.includes(host));
  });
  if (kept.length > 0) return kept;
  const isNew = (host: string): boolean => !former.find(host)?.service || !former.find(host)?.hosts.includes(host);
  return serving.filter(({ hosts, service = "" }) => main.includes(service) && hosts.every(isNew));
}

/** The names of a service after an edit. If agents register its clusters, any new service of that kind may be it. */
function namesOf(service: string, present: Declaration, wanted: Declaration): string[] {
  if (wanted.services.some(({ name }) => name === service)) return [service];
  const known = new Map(present.services.map(({ name, clusters }) => [name, clusters]));
  const keysOf = (clusters: readonly DeclaredCluster[] = []): string[] =>
    clusters.flatMap(({ id, endpoints }) => [id, ...endpoints.map(({ url }) => url)]);
  const own = new Set(keysOf(known.get(service)));
  return wanted.services.flatMap(({ name, clusters }) => {
    const isAlike = own.size + clusters.length === 0 || keysOf(clusters).some((key) => own.has(key));
    return isAlike && !known.has(name) ? name : [];
  });
}

function withoutProxy({ hosts }: Site, advice: string): Reply<never> {
  const detail = `${hosts[0]} cannot be in maintenance with delivery: dns, because no request passes MPREG. Nothing was changed. ${advice}.`;
  return refused(409, "maintenance_impossible", detail);
}
