/** Lists the steps that remove a deployment. They follow from what exists, so a failed removal can be repeated. */

import { type Federation, scriptOf, sharedScriptOf } from "../../hub-core/base/config/index.ts";
import { type Account, type Binding, bindingsOf, type Zone, zoneOf } from "./account.ts";
import { lostByRemoval } from "./attachments.ts";
import { domainsOf, type Replaced, recordsNamed, recordText, routesOf, type ZoneRecord } from "./claims.ts";
import { ABSENT, FORBIDDEN, LOOK_UP, unless } from "./cloudflare-api.ts";
import { isCopyOf, namespacesOf } from "./copy-namespaces.ts";
import { isWildcardHost } from "./deployable-sites.ts";
import { ownRecords } from "./routed-sites.ts";
import { hostsIn } from "./site-script.ts";
import { numberOf } from "./wrangler-toml.ts";

export interface RemovalStep {
  readonly title: string;
  run(): Promise<unknown>;
}

export interface Removal {
  readonly steps: readonly RemovalStep[];
  /** Scripts that have the name of one of the regions, but were not deployed for this federation. */
  readonly foreign: readonly string[];
  /** The scripts that the steps delete. */
  readonly scripts: readonly string[];
  /** The titles of bound KV namespaces that MPREG did not create, or the ids of all if the token may not use KV. */
  readonly keptCopies: readonly string[];
  /** The things that the steps delete without naming them, or fail to restore. */
  readonly losses: readonly string[];
}

/** A region's script name lacks the federation's name. The id of its rate limit is derived from that name. */
export function isRegionOf(federation: string, bindings: readonly Binding[]): boolean {
  return bindings.some(({ namespace_id }) => namespace_id === String(numberOf(federation)));
}

export function scriptsOf({ name, regions }: Pick<Federation, "name" | "regions">): string[] {
  const shared = (["sites", "checks", "tunnels"] as const).map((kind) => sharedScriptOf(kind, name));
  return [...regions.map(({ id }) => scriptOf(id)), ...shared];
}

/** `regions` also has those that were deployed and then taken out of the file. */
export async function removalOf(
  account: Account,
  { name, regions }: Pick<Federation, "name" | "regions">,
  replaced: Replaced,
): Promise<Removal> {
  const { api, path } = account;
  const deletion = (title: string, at: string): RemovalStep => ({
    title: `delete ${title}`,
    run: () => unless(ABSENT, api.call("DELETE", at)),
  });
  const sites = sharedScriptOf("sites", name);
  const checks = sharedScriptOf("checks", name);
  const regional = new Set(regions.map(({ id }) => scriptOf(id)));
  const own = new Map<string, readonly Binding[]>();
  const foreign: string[] = [];
  // The gateway comes last, because the other scripts are bound to it.
  for (const script of [sites, checks, ...regional, sharedScriptOf("tunnels", name)]) {
    const bindings = await bindingsOf(account, script);
    if (bindings === null) continue;
    if (isRegionOf(name, bindings) || !regional.has(script)) own.set(script, bindings);
    else foreign.push(script);
  }

  const steps: RemovalStep[] = [];
  const domains = (await domainsOf(account)).filter(({ service }) => own.has(service));
  const variables = Object.fromEntries((own.get(sites) ?? []).map(({ name, text = "" }) => [name, text]));
  // Every zone with records of ours has a domain of the script for checks.
  const relays = domains.filter(({ service }) => service === checks).map(({ hostname }) => hostname);
  const zones = new Map<string, Zone>();
  for (const host of [...hostsIn(variables).filter(isWildcardHost), ...relays]) {
    const zone = await zoneOf(account, host);
    if (zone) zones.set(zone.id, zone);
  }
  const created = new Set<string>();
  const patterns: string[] = [];
  for (const zone of zones.values()) {
    for (const { id, pattern, script } of await routesOf(account, zone))
      if (script === sites || script === checks) {
        patterns.push(pattern);
        steps.push(deletion(`the route ${pattern}`, `/zones/${zone.id}/workers/routes/${id}`));
      }
    for (const record of relays.length > 0 ? await ownRecords(account, zone, sites) : []) {
      created.add(record.name);
      steps.push(deletion(`the DNS record ${recordText(record)}`, `/zones/${zone.id}/dns_records/${record.id}`));
    }
  }
  for (const host of new Set([...domains.map(({ hostname }) => hostname), ...Object.keys(replaced)])) {
    const domain = domains.find(({ hostname }) => hostname === host);
    if (domain) steps.push(deletion(`the custom domain ${host}`, `${path}/workers/domains/${domain.id}`));
    const saved = replaced[host];
    if (saved) steps.push(...(await restorations(account, host, saved, domain !== undefined || created.has(host))));
  }
  for (const script of own.keys()) {
    const title = `the script ${script}${regional.has(script) ? ", with all data of its hubs" : ""}`;
    steps.push(deletion(title, `${path}/workers/scripts/${script}?force=true`));
  }
  // A token for a federation without sites need not read KV.
  const namespaces = await unless(own.has(sites) ? [] : FORBIDDEN, namespacesOf(account));
  const owners = [sites, ...regional]
    .filter((script) => !foreign.includes(script))
    .map((script) => ({ script, binding: script === sites ? "SITE_COPY" : "EDGE_COPY" }) as const);
  const copies = (namespaces ?? []).filter((namespace) => owners.some((owner) => isCopyOf(owner, namespace)));
  const keptCopies = owners
    .flatMap(({ script, binding }) => own.get(script)?.find(({ name }) => name === binding)?.namespace_id ?? [])
    .filter((bound) => !copies.some(({ id }) => id === bound))
    .flatMap((bound) => (namespaces ? (namespaces.find(({ id }) => id === bound)?.title ?? []) : bound));
  for (const { id, title } of copies)
    steps.push(deletion(`the KV namespace ${title}`, `${path}/storage/kv/namespaces/${id}`));
  const scripts = [...own.keys()];
  const emptied = [
    ...domains.map(({ hostname }) => hostname),
    ...hostsIn(variables).filter((host) => created.has(host)),
  ];
  const unrestored = [...new Set(emptied)].filter((host) => !relays.includes(host) && !replaced[host]);
  const losses = [
    ...unrestored.map(
      (host) =>
        `${host} would have no DNS record of its own. If deploy replaced any, only the folder in which it ran can restore them`,
    ),
    ...(await lostByRemoval(account, scripts, patterns)),
  ];
  return { steps, foreign, scripts, keptCopies, losses };
}

/**
 * Scripts of regions that were deployed under this federation's name, but are not among `regions`. They are not removed,
 * because a second federation may have the same name.
 */
export async function strayRegions(
  account: Account,
  { name, regions }: Pick<Federation, "name" | "regions">,
): Promise<string[]> {
  const all = await account.api.call<{ id: string }[]>("GET", `${account.path}/workers/scripts`, undefined, LOOK_UP);
  const known = scriptsOf({ name, regions });
  const others = all.map(({ id }) => id).filter((id) => id.startsWith(scriptOf("")) && !known.includes(id));
  const bindings = await Promise.all(others.map((script) => bindingsOf(account, script, LOOK_UP)));
  return others.filter((_, i) => isRegionOf(name, bindings[i] ?? []));
}

/** Leaves a host alone that its owner has pointed elsewhere in the meantime. */
export async function restorations(
  account: Account,
  host: string,
  { zone, records }: Replaced[string],
  isAttached: boolean,
): Promise<RemovalStep[]> {
  const present = isAttached ? [] : await recordsNamed(account, zone, host);
  const isIn = (list: readonly ZoneRecord[], { content }: ZoneRecord): boolean =>
    list.some((other) => other.content === content);
  if (present.some((record) => !isIn(records, record))) return [];
  const unproxied = present.flatMap((record): RemovalStep[] => {
    const saved = records.find(({ id, proxied }) => id === record.id && !proxied && record.proxied);
    const run = (): Promise<unknown> =>
      account.api.call("PATCH", `/zones/${zone}/dns_records/${record.id}`, {
        name: host,
        type: record.type,
        proxied: false,
        ttl: saved?.ttl,
      });
    return saved ? [{ title: `restore the DNS record ${recordText(saved)}`, run }] : [];
  });
  return records
    .filter((record) => !isIn(present, record))
    .map(
      (record): RemovalStep => ({
        title: `restore the DNS record ${recordText(record)}`,
        run: () => account.api.call("POST", `/zones/${zone}/dns_records`, writable(record)),
      }),
    )
    .concat(unproxied);
}

function writable({ type, name, content, ttl, proxied, comment, tags }: ZoneRecord): object {
  return { type, name, content, ttl, proxied, ...(comment && { comment }), ...(tags?.length && { tags }) };
}
