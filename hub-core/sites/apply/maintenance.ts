/** Maintenance belongs to a namespace's head instead of a version, so neither an apply nor a rollback ends it (SITE-32). */
import { answered, type Reply, refused } from "../../base/problem.ts";
import { isoTime } from "../../base/time/iso-time.ts";
import type { Millis } from "../../base/types.ts";
import type { Declaration, Site } from "../declaration/declaration.ts";
import { HostTable } from "../declaration/hosts.ts";
import { exampleOf } from "../declaration/service-hosts.ts";
import { PASS_NAME } from "../store/feed.ts";
import { type Closure, closureOf, type Head } from "../store/stored-form.ts";
import type { Maintenance } from "./answers.ts";

/** The head must fit into one value. */
const MAX_CLOSURES = 50;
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
  const site = new HostTable(sites.flatMap((each) => each.hosts.map((name) => [name, each] as const))).find(host);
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
  if (on && site.delivery === "dns") return withoutProxy(site);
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

/** A site stays closed while it keeps one of its hosts. One whose hosts are all new is recognised by its service. */
export function carriedOver(head: Head | undefined, present: Declaration, wanted: Declaration): Reply<Closure[]> {
  if (!head?.closures?.length) return answered([]);
  const former = new Map(present.sites.flatMap((site) => site.hosts.map((host) => [host, site] as const)));
  const serving = wanted.sites.filter(({ service }) => service !== undefined);
  const closures = new Map<Site, Closure>();
  for (const closure of head.closures) {
    const old = former.get(closure.host);
    const kept = serving.filter(({ hosts }) => hosts.some((host) => former.get(host) === old));
    const isRenamed = ({ hosts, service }: Site): boolean =>
      service === old?.service && !hosts.some((host) => former.get(host)?.service);
    for (const site of kept.length > 0 ? kept : serving.filter(isRenamed)) {
      if (site.delivery === "dns") return withoutProxy(site);
      closures.set(site, { ...closure, host: site.hosts[0] as string });
    }
  }
  return closures.size > MAX_CLOSURES ? TOO_MANY : answered([...closures.values()]);
}

function withoutProxy({ hosts }: Site): Reply<never> {
  const detail = `${hosts[0]} cannot be in maintenance with delivery: dns, because no request passes MPREG. Nothing was changed.`;
  return refused(409, "maintenance_impossible", detail);
}
