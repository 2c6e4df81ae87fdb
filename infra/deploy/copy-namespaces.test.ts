import { expect, onTestFinished, test } from "vitest";
import type { Federation, Jurisdiction } from "../../hub-core/base/config/index.ts";
import { Cloudflare, type Script, serveApi, TOKEN } from "../../test/deploy/stand-in/api.ts";
import { type Account, chooseAccount } from "./account.ts";
import { CloudflareApi } from "./cloudflare-api.ts";
import { chooseCopy, copiesElsewhere, edgeOwner, siteOwner } from "./copy-namespaces.ts";
import { removalOf } from "./removal.ts";
import { type SiteScript, withSiteCopy } from "./site-script.ts";
import { numberOf } from "./wrangler-toml.ts";

const GLOBAL = { id: "global", title: "mpreg-r0-edge-copy" };
const REPLACEMENT = { id: "new", title: "mpreg-r0-edge-copy-eu", jurisdiction: "eu" };
const USERS = { id: "mine", title: "mine", jurisdiction: "us" };

/** `bound` is the namespace of the deployed region `r0`. */
async function accountWith(namespaces: Cloudflare["namespaces"], bound?: string): Promise<[Account, Cloudflare]> {
  const state = Object.assign(new Cloudflare(), { namespaces: [...namespaces] });
  const bindings = [
    { name: "EDGE_COPY", namespace_id: bound },
    { name: "CLIENT_RATE", namespace_id: String(numberOf("shop")) },
  ];
  if (bound) state.scripts.set("mpreg-r0", { bindings } as unknown as Script);
  const { env, close } = await serveApi(state);
  onTestFinished(close);
  const api = new CloudflareApi(env.CLOUDFLARE_API_BASE_URL ?? "", { token: TOKEN }, () => undefined);
  return [await chooseAccount(api, { id: undefined, subdomain: undefined, host: undefined }), state];
}

const federationIn = (...all: (Jurisdiction | null)[]): Federation =>
  ({ name: "shop", regions: all.map((jurisdiction, i) => ({ id: `r${i}`, jurisdiction })) }) as unknown as Federation;

test.each([
  ["a new region", "eu", [], undefined, undefined, "create", null],
  ["a new region without a jurisdiction", null, [], undefined, undefined, "keep", null],
  ["a jurisdiction that KV lacks", "fedramp-high", [], undefined, undefined, "omit", /does not offer fedramp-high/],
  ["a bound namespace elsewhere", "eu", [GLOBAL], "global", undefined, "keep", /has no jurisdiction.*copy-eu/],
  ["the same, if KV lacks the jurisdiction", "fedramp-high", [GLOBAL], "global", undefined, "keep", /outside/],
  ["a namespace that was left over", "eu", [GLOBAL], undefined, undefined, { bind: "global" }, /outside eu/],
  ["a replacement", "eu", [GLOBAL, REPLACEMENT], "global", undefined, { bind: "new" }, null],
  ["the user's own namespace", "eu", [USERS], undefined, "mine", "keep", /is in the jurisdiction us/],
  ["the id of a deleted namespace", null, [], undefined, "gone", "create", null],
  ["that id after a new deployment", "eu", [REPLACEMENT], "new", "gone", { bind: "new" }, null],
] as const)("the choice of a namespace for %s", async (_, jurisdiction, all, bound, declared, action, warning) => {
  const [account, { namespaces }] = await accountWith([...all], bound);
  const choice = await chooseCopy(account, edgeOwner({ id: "r0", jurisdiction }), declared);
  expect(choice).toEqual({ action, warning: warning && expect.stringMatching(warning) });
  expect(namespaces).toEqual(all);
});

test.each([
  [["eu", "eu"], "eu"],
  [["fedramp-high", "fedramp"], "fedramp"],
  [["fedramp-high"], "fedramp-high"],
  [["eu", null], null],
] as const)("the site script of regions in %j stores its copy in %s", (all, expected) => {
  expect(siteOwner(federationIn(...all)).jurisdiction).toBe(expected);
});

test("the site script's namespace is created in its jurisdiction, and only once", async () => {
  const [account, { namespaces }] = await accountWith([]);
  const script = { settings: { shared: {}, own: {} } } as SiteScript;
  const bound = async () => (await withSiteCopy(script, account, federationIn("eu"), () => {})).settings.own;
  const first = await bound();
  const second = await bound();
  expect(namespaces).toMatchObject([{ title: "mpreg-sites-shop-site-copy", jurisdiction: "eu" }]);
  expect([first, second]).toEqual(Array(2).fill({ kv_namespaces: [{ binding: "SITE_COPY", id: namespaces[0]?.id }] }));
});

test("a namespace elsewhere is named until it is deleted, also that of the site script", async () => {
  const sites = { id: "sites", title: "mpreg-sites-shop-site-copy" };
  const [account] = await accountWith([GLOBAL, REPLACEMENT, sites, USERS], "new");
  expect(await copiesElsewhere(account, federationIn("eu"))).toEqual([
    "the KV namespace mpreg-r0-edge-copy is outside eu, and has a replacement. Delete it",
    expect.stringContaining("mpreg-sites-shop-site-copy has no jurisdiction"),
  ]);
  expect(await copiesElsewhere(account, federationIn(null))).toEqual([]);
});

test("a removal deletes a replacement too, and names the namespaces that it leaves", async () => {
  const [account, state] = await accountWith([GLOBAL, REPLACEMENT, USERS], "mine");
  state.limited = { storage: "none" };
  expect((await removalOf(account, federationIn("eu"), {})).keptCopies).toEqual(["mine"]);
  state.limited = {};
  const { steps, keptCopies } = await removalOf(account, federationIn("eu"), {});
  for (const { run } of steps) await run();
  expect([state.namespaces, keptCopies]).toEqual([[USERS], ["mine"]]);
});
