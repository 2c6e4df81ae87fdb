/** Records MPREG's calls of the stand-in, and writes them as calls of Cloudflare's SDK, whose types come from the API's schema. */
import { fileURLToPath } from "node:url";
import { cloudflare as provider } from "../../durable-objects/sites/dns/cloudflare.ts";
import type { ProviderCall } from "../../durable-objects/sites/dns/provider.ts";
import { chooseAccount, hasPaidPlan, registerSubdomain, subdomainOf } from "../../infra/deploy/account.ts";
import { botWarnings } from "../../infra/deploy/bot-fight-mode.ts";
import { claimsOf } from "../../infra/deploy/claims.ts";
import { CloudflareApi } from "../../infra/deploy/cloudflare-api.ts";
import { removalOf, strayRegions } from "../../infra/deploy/removal.ts";
import { moveVisitors, type Routing, routeOwnDomains } from "../../infra/deploy/routed-sites.ts";
import { takeOverHosts } from "../../infra/deploy/take-over.ts";
import { risksOfProxying } from "../../infra/deploy/zone-settings.ts";
import { NO_OVERRIDES } from "../../lib/proxy/overrides.ts";
import { Cloudflare, type Script, serveApi, TOKEN } from "./stand-in/api.ts";

/** By the path below the account or the zone. */
const METHODS = Object.entries({
  "GET /accounts": "accounts.list",
  "GET ": "accounts.get",
  "GET /zones": "zones.list",
  "GET /subscriptions": "accounts.subscriptions.get",
  "GET /bot_management": "botManagement.get",
  "GET /settings/(.+)": "zones.settings.get",
  "GET /ssl/certificate_packs": "ssl.certificatePacks.list",
  "GET /dns_records": "dns.records.list",
  "POST /dns_records": "dns.records.create",
  "POST /dns_records/batch": "dns.records.batch",
  "PATCH /dns_records/(.+)": "dns.records.edit",
  "DELETE /dns_records/(.+)": "dns.records.delete",
  "GET /storage/kv/namespaces": "kv.namespaces.list",
  "DELETE /storage/kv/namespaces/(.+)": "kv.namespaces.delete",
  "GET /workers/subdomain": "workers.subdomains.get",
  "PUT /workers/subdomain": "workers.subdomains.update",
  "GET /workers/domains": "workers.domains.list",
  "PUT /workers/domains": "workers.domains.update",
  "DELETE /workers/domains/(.+)": "workers.domains.delete",
  "GET /workers/routes": "workers.routes.list",
  "POST /workers/routes": "workers.routes.create",
  "DELETE /workers/routes/(.+)": "workers.routes.delete",
  "GET /workers/scripts": "workers.scripts.list",
  "GET /workers/scripts/(.+)/settings": "workers.scripts.scriptAndVersionSettings.get",
  "DELETE /workers/scripts/(.+)": "workers.scripts.delete",
});

export async function typedCalls(): Promise<string> {
  const lines = [...new Set((await recordedCalls()).map(sdkCall))];
  const unused = METHODS.filter(([, name]) => !lines.some((line) => line.startsWith(`sdk.${name}(`)));
  if (unused.length > 0) throw new Error(`these calls were not recorded: ${unused.join("; ")}`);
  return `import type Sdk from ${JSON.stringify(fileURLToPath(import.meta.resolve("cloudflare")))};
declare const sdk: Sdk;
// @ts-expect-error A record needs its name and type.
sdk.dns.records.edit("id", { zone_id: "id", proxied: true, ttl: 1 });
${lines.join("\n")}`;
}

function sdkCall({ method, url, body }: Cloudflare["calls"][number]): string {
  const [, scope, path, query] = /^\/client\/v4(?:\/(account|zone)s\/[^/]+)?([^?]*)(.*)/.exec(url) ?? [];
  const given = { ...(scope && { [`${scope}_id`]: "id" }), ...JSON.parse(body ?? "{}") };
  for (const [key, text] of new URLSearchParams(query)) {
    const [outer = "", inner] = key.split(".");
    const value = /^(\d+|true)$/.test(text) ? JSON.parse(text) : text;
    given[outer] = inner ? { [inner]: value } : value;
  }
  for (const [pattern, name] of METHODS) {
    const ids = new RegExp(`^${pattern}$`).exec(`${method} ${path}`)?.slice(1);
    if (ids) return `sdk.${name}(${JSON.stringify([...ids, given]).slice(1, -1)});`;
  }
  throw new Error(`METHODS lacks ${method} ${path}`);
}

/** One host gets a route, and one a custom domain and then a route. Both are given back, and then hubs change a record. */
async function recordedCalls(): Promise<Cloudflare["calls"]> {
  const script = "mpreg-sites-shop";
  const www = "www.shop.test";
  const blog = "blog.shop.test";
  const state = new Cloudflare();
  state.records = [www, blog].map((name) => ({ id: name, name, type: "A", content: "192.0.2.1", ttl: 300 }));
  state.namespaces = [{ id: "copy", title: `${script}-site-copy` }];
  state.scripts.set(script, { bindings: [] } as unknown as Script);
  const { env, close } = await serveApi(state);
  const api = new CloudflareApi(env.CLOUDFLARE_API_BASE_URL ?? "", { token: TOKEN }, () => undefined);
  const account = await chooseAccount(api, { id: undefined, subdomain: undefined, host: undefined });
  await Promise.all([subdomainOf(account), registerSubdomain(account, "shop"), hasPaidPlan(account)]);
  await chooseAccount(api, { id: account.id, subdomain: undefined, host: undefined });
  await strayRegions(account, { name: "shop", regions: [] });
  await botWarnings(account, { own: [www], sites: [], clusters: [] });
  const claims = await claimsOf(
    account,
    [www, blog].map((host) => ({ host, script, isRouted: host === www })),
  );
  for (const claim of claims) await risksOfProxying(account, claim, []);
  await takeOverHosts(account, claims, script);
  const overrides = { ...NO_OVERRIDES, zones: { [www]: "shop.test", [blog]: "shop.test" } };
  const step = { attach: true, script: { name: script }, overrides };
  const routing = { account, withinMs: 0, step } as unknown as Routing;
  await routeOwnDomains(routing, overrides);
  for (const wanted of [overrides, NO_OVERRIDES]) await moveVisitors(routing, wanted);
  const saved = Object.fromEntries(claims.map(({ host, records }) => [host, { zone: "id", records: records ?? [] }]));
  for (const { run } of (await removalOf(account, { name: "shop", regions: [] }, saved)).steps) await run();
  const call = { env, host: www, settings: { token: TOKEN } } as unknown as ProviderCall;
  const add = [{ type: "AAAA", value: "2001:db8::1", ttl: 60 }] as const;
  await provider.change(call, { keep: [], remove: (await provider.read(call)) ?? [], add, reason: "" });
  close();
  return state.calls;
}
