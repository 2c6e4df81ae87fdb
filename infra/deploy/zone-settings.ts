/** Finds the settings and records of a site's zone that would harm its visitors. */
import { hostName } from "../../hub-core/services/declaration/hosts.ts";
import { isInZone } from "../../lib/proxy/overrides.ts";
import { type Account, PERMISSIONS, type Zone } from "./account.ts";
import { type Claim, recordsInTheWay, recordsNamed, recordsReaching } from "./claims.ts";
import { FORBIDDEN, unless } from "./cloudflare-api.ts";
import { type DeployableSites, isWildcardHost } from "./deployable-sites.ts";

const MAX_ALIASES = 8;

/** Null if the token may not read it. */
async function settingOf({ api }: Account, zone: string, key: string): Promise<string | null> {
  const answer = api.call<{ value: string }>("GET", `/zones/${zone}/settings/${key}`);
  return (await unless([...FORBIDDEN, 404], answer))?.value ?? null;
}

export async function zoneWarnings(account: Account, claims: readonly Claim[]): Promise<string[]> {
  const warnings: string[] = [];
  for (const [id, name] of new Map(claims.flatMap(({ zone }) => (zone ? [[zone.id, zone.name] as const] : [])))) {
    const mode = await settingOf(account, id, "ssl");
    if (mode === null) warnings.push(`the token may not read the SSL mode of ${name}, which should be Full (strict)`);
    if (mode === "flexible" || mode === "off")
      warnings.push(
        `the SSL mode of ${name} is ${mode}, so Cloudflare calls proxied copies over http. One that redirects to https then loops. Choose Full (strict)`,
      );
    const redirects = await settingOf(account, id, "always_use_https");
    const direct = claims.filter(({ zone, isDirect }) => isDirect && zone?.id === id);
    // A host without records gets a proxied one.
    const behind = direct.filter(({ records }) => !records?.length || records.some(({ proxied }) => proxied));
    if (redirects === "on" && mode !== "flexible" && behind.length > 0)
      warnings.push(
        `Always Use HTTPS is on in ${name}, so a server of ${behind.map(({ host }) => host).join(", ")} may not get its first certificate by an HTTP challenge. Give it one from Cloudflare's Origin CA, or turn that off meanwhile`,
      );
    if (redirects === "off")
      warnings.push(
        `Always Use HTTPS is off in ${name}, so a visitor who asks for http may be served unencrypted. Turn it on${behind.length > 0 ? " once your servers have their certificates" : ""}`,
      );
  }
  return warnings;
}

/**
 * The reasons why a live host could lose https when it becomes proxied. No request can show that beforehand, and resolvers
 * would keep the new address for minutes after it was undone.
 */
export async function risksOfProxying(
  account: Account,
  { host, zone, records, isDirect }: Claim,
  routed: DeployableSites["routed"],
): Promise<string[]> {
  if (!zone || isDirect || isWildcardHost(host) || !records?.length || records.some(({ proxied }) => proxied))
    return [];
  const risks: string[] = [];
  const listed = account.api.list<{ status: string; hosts?: string[] }>(`/zones/${zone.id}/ssl/certificate_packs`);
  const names = (await unless(FORBIDDEN, listed))?.flatMap(({ status, hosts = [] }) =>
    status === "active" ? hosts : [],
  );
  if (!names) risks.push(`its certificate is unknown. Give the token ${PERMISSIONS.certificates}`);
  else if (!names.includes(host) && !names.includes(host.replace(/^[^.]+/, "*")))
    risks.push(
      `no active certificate of ${zone.name} covers it. The free one covers one level. Wait for it, or order an advanced one`,
    );
  const copies = routed.flatMap(({ hosts, endpoints }) => (hosts.includes(host) ? endpoints : []));
  const mode = await settingOf(account, zone.id, "ssl");
  if (mode === null) risks.push(`its SSL mode is unknown. Give the token ${PERMISSIONS.settings}`);
  else if (mode === "off" || (mode === "flexible" && copies.length > 0))
    risks.push(`its SSL mode is ${mode}. Choose Full (strict)`);
  if (copies.some((url) => url.startsWith("http:")))
    risks.push("an http:// copy may take its https visitors for http ones. Write https:// under endpoints");
  return risks.map((risk) => `${host} could lose https, because ${risk}`);
}

/** The reasons why the site would not work at the claimed host. */
export async function claimProblems(
  account: Account,
  claim: Claim,
  zone: Zone,
  sites: DeployableSites,
): Promise<string[]> {
  const { host, rival, isDirect, worker, script } = claim;
  if (isDirect && worker !== null && worker !== script)
    return [
      `${host} is a custom domain of the Worker ${worker}, so its records cannot change: delete that domain first`,
    ];
  const problems = rival
    ? [`the route ${rival.pattern} of the Worker ${rival.script} would keep the visitors of ${host}: delete it first`]
    : [];
  for (const copy of recordsInTheWay(claim).length > 0 ? sites.clusterHosts : []) {
    let name = copy;
    for (let i = 0; i < MAX_ALIASES && name !== host && isInZone(name, zone.name); i++)
      name = (await recordsNamed(account, zone.id, name)).find(({ type }) => type === "CNAME")?.content ?? "";
    if (name === host && copy !== host)
      problems.push(`${copy} is a CNAME of ${host}, and would lose its server: give it an address of its own`);
  }
  return problems;
}

/** Cloudflare would ignore the override, and send the requests to the name itself. */
export async function fixedNameProblem(account: Account, rule: string, zone: Zone): Promise<string | null> {
  const name = hostName(rule);
  if (isInZone(name, zone.name) && (await recordsReaching(account, zone, name)).some(({ proxied }) => proxied))
    return null;
  return `host_header: ${rule} needs a proxied DNS record in the site's zone ${zone.name}, or a tunnel`;
}
