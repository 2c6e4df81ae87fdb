/** Tests `mpreg deploy` against a fake platform. These tests never contact Cloudflare. */
import { execFile } from "node:child_process";
import { mkdir, readFile, rm, writeFile } from "node:fs/promises";
import { promisify } from "node:util";
import { parse } from "smol-toml";
import { expect, onTestFinished, test } from "vitest";
import { recordDeployment } from "../../infra/deploy/changed-deployment.ts";
import { readDeployable } from "../../infra/deploy/deployable.ts";
import { readSecrets, recordKeys, secretsRefusal } from "../../infra/deploy/uploaded-secrets.ts";
import { wranglerCall } from "../../infra/deploy/wrangler-call.ts";
import { numberOf } from "../../infra/deploy/wrangler-toml.ts";
import {
  ALL_OLD,
  apiEnv,
  COMMAND,
  cloudflare,
  deploy,
  did,
  KEYS,
  mpreg,
  pathOf,
  run,
  state,
  TOPOLOGY,
  useFakePlatform,
} from "./command.ts";
import type { PlatformState } from "./fake-platform.ts";
import { ACCOUNT, type Binding, type Script } from "./stand-in/api.ts";

useFakePlatform();

test("a first deployment begins with the global hub; secrets go in by standard input and nowhere else", async () => {
  const { code, told, calls } = await deploy({ regions: {} }, KEYS, "--yes");
  expect(told).toMatch(/3 regions run build \w{12}/);
  expect(code).toBe(0);
  expect(did(calls)).toEqual(["center", "small", "large"].map((at) => `deploy ${at}`));
  for (const { arguments: given, input, environment } of calls) {
    expect(input === "" ? {} : JSON.parse(input)).toEqual(given[0] === "deploy" ? KEYS : {});
    for (const value of Object.values(KEYS)) expect(JSON.stringify([given, environment])).not.toContain(value);
  }
  for (const value of Object.values(KEYS)) expect(told).not.toContain(value);

  const again = await deploy(await state(), {}, "--yes");
  expect([again.code, did(again.calls)]).toEqual([0, []]);
  expect(again.told).toMatch(/every region runs build/);
});

test("an update begins with the smallest region, and stops at the first that is not well: how to go on, and back", async () => {
  const { code, told, calls } = await deploy({ regions: ALL_OLD, ill: ["large"] }, {}, "--yes", "--wait", "0.5s");
  expect(code).toBe(1);
  expect(did(calls)).toEqual(["deploy small", "deploy large"]);
  expect(told).toContain("regional-large: unhealthy");
  expect(told).toContain("deployed: small; not touched: center");
  for (const script of ["mpreg-small", "mpreg-large"])
    expect(told).toContain(`npx wrangler rollback --name ${script} --durable-objects-code-update-mode immediate`);
  expect(told).not.toContain("mpreg-center");
  expect(told).toMatch(/small: runs build \w+\n +large: has build \w+, but is not healthy yet\n +center: is unchanged/);
});

test("what the platform refuses is told in its words", async () => {
  const { code, told, calls } = await deploy({ regions: ALL_OLD, refuses: ["small"] }, {}, "--yes");
  expect([code, did(calls)]).toEqual([1, ["deploy small"]]);
  expect(told).toContain("A request to the Cloudflare API failed.");
});

test("nothing is deployed while a secret is neither there nor here, or too short, or nobody confirms", async () => {
  const lacking = await deploy(
    { regions: { ...ALL_OLD, small: { build: "old", secrets: ["JWT_SECRET_KEY"] } } },
    {},
    "--yes",
  );
  expect([lacking.code, did(lacking.calls)]).toEqual([2, []]);
  expect(lacking.told).toMatch(/small lacks secrets[\s\S]*export MPREG_PEER_KEY=/);
  const short = await deploy({ regions: {} }, { ...KEYS, JWT_SECRET_KEY: "changeme" }, "--yes");
  expect([short.code, did(short.calls)]).toEqual([2, []]);
  expect(short.told).toContain("JWT_SECRET_KEY is too short");
  const alone = await deploy({ regions: ALL_OLD }, {});
  expect([alone.code, did(alone.calls)]).toEqual([2, []]);
  expect(alone.told).toContain("--yes");
});

test("one region alone, and its secrets anew", async () => {
  const { code, calls } = await deploy({ regions: ALL_OLD }, KEYS, "--yes", "--region", "large", "--renew-secrets");
  expect([code, did(calls)]).toEqual([0, ["deploy large"]]);
  expect(JSON.parse(calls.at(-1)?.input ?? "")).toEqual(KEYS);
});

test("--renew-secrets ends the previous keys that the environment no longer has", async () => {
  const secrets = Object.keys(KEYS).flatMap((name) => [name, `${name}_PREVIOUS`]);
  const regions = { ...ALL_OLD, large: { build: "old", secrets } };
  const kept = { ...KEYS, MPREG_PEER_KEY_PREVIOUS: "the former key of the hubs" };
  const { code, calls } = await deploy({ regions }, kept, "--yes", "--region", "large", "--renew-secrets");
  expect([code, did(calls)]).toEqual([0, ["deploy large"]]);
  const unknown = expect.stringMatching(/^[\da-f]{64}$/);
  expect(JSON.parse(calls.at(-1)?.input ?? "")).toEqual({ ...kept, JWT_SECRET_KEY_PREVIOUS: unknown });
});

test("after a rotation, the user's own wrangler command may upload the new key and not the old one", async () => {
  const deployable = await readDeployable(pathOf("topology.yaml"));
  const refusalOf = async (region: string, secrets: object): Promise<string | null> => {
    await writeFile(pathOf("secrets.json"), JSON.stringify(secrets));
    const args = ["deploy", "--env", region, "--secrets-file", pathOf("secrets.json")];
    const read = await readSecrets(wranglerCall(args, {}), {}, null);
    return read && secretsRefusal(deployable, read, pathOf("state"));
  };
  expect(await refusalOf("large", KEYS)).toBeNull();
  await recordKeys(deployable, "large", KEYS, pathOf("state"));
  const rotated = { ...KEYS, MPREG_PEER_KEY: "the new key of the hubs" };
  expect((await deploy({ regions: ALL_OLD }, rotated, "--yes", "--renew-secrets")).code).toBe(0);
  expect(await refusalOf("small", KEYS)).toMatch(/^MPREG_PEER_KEY in .* differs from the value that/);
  expect(await refusalOf("small", rotated)).toBeNull();
});

test("where /health is closed it is asked with a token, signed with the key that the regions have", async () => {
  const file = pathOf("topology.yaml");
  await writeFile(file, `${TOPOLOGY}security: { authorization: { open: [] } }\n`);
  try {
    const platform = { regions: ALL_OLD, closedBy: KEYS.JWT_SECRET_KEY };
    const { code, calls } = await deploy(platform, KEYS, "--yes", "--wait", "1s");
    expect([code, did(calls)]).toEqual([0, ["deploy small", "deploy large", "deploy center"]]);
    const keyless = await deploy(platform, {}, "--yes");
    expect([keyless.code, keyless.calls]).toEqual([2, []]);
    expect(keyless.told).toContain("give --token, or export JWT_SECRET_KEY=");
  } finally {
    await writeFile(file, TOPOLOGY);
  }
});

const update = (platform: PlatformState, ...options: string[]) =>
  run("rolling-update", platform, { MPREG_TOKEN: "an-admins-token" }, ["--watch", "0", ...options]);

test.each([
  ["deploy", (platform: PlatformState) => deploy(platform, KEYS, "--yes")],
  ["rolling-update", update],
])(
  "%s names the new defaults before its first upload, but only while the regions have the old ones",
  async (_, command) => {
    const closing = /from 0.7.0 on, \/api\/route, DNS look-ups and \/proxy need a token.*readmit/s;
    const { code, told } = await command({ regions: ALL_OLD, version: "0.6.0" });
    expect(code).toBe(0);
    expect(told.slice(0, told.indexOf("small: "))).toMatch(closing);
    expect((await command({ regions: ALL_OLD, version: "0.7.0" })).told).not.toMatch(closing);
  },
);

test.each([
  ["deploy", (platform: PlatformState) => deploy(platform, KEYS, "--yes")],
  ["rolling-update", update],
])("%s uploads nothing while the regions run a release before 0.6.0", async (_, command) => {
  const { code, told } = await command({ regions: ALL_OLD, version: "0.5.0" });
  expect(code).toBe(1);
  expect(told).toMatch(/nothing was changed\. The federation runs 0\.5\.0, .* Update through 0\.6\.0/);
  expect(told).not.toContain("small: ");
});

test("a rolling update deploys region after region, drained meanwhile, the one with the global hub last", async () => {
  const { code, told, calls } = await update({ regions: ALL_OLD });
  expect(told).toMatch(/3 regions run build \w{12}/);
  expect(code).toBe(0);
  expect(did(calls)).toEqual(["deploy small", "deploy large", "deploy center"]);
  expect(Object.values((await state()).regions).map(({ draining }) => draining)).toEqual([false, false, false]);
});

test("a rolling update of one region alone leaves the others to the next job", async () => {
  const { code, calls } = await update({ regions: ALL_OLD }, "--regions", "large");
  expect([code, did(calls)]).toEqual([0, ["deploy large"]]);
  // Without a terminal, wrangler does not choose among accounts.
  for (const { environment } of calls) expect(environment.CLOUDFLARE_ACCOUNT_ID).toBe(ACCOUNT.id);
});

test("a region that is not well after a rolling update is rolled back, undrained, and the last that was touched", async () => {
  const { code, told, calls } = await update({ regions: ALL_OLD, ill: ["large"] }, "--timeout", "1s");
  expect(code).toBe(1);
  expect(told).toContain("large: failed, and was rolled back");
  expect(told).toContain("large runs build old, not drained");
  expect(told).not.toContain("undrain");
  expect(did(calls)).toEqual(["deploy small", "deploy large", "rollback version-old large"]);
  const { regions } = await state();
  expect(regions.large).toMatchObject({ build: "old", draining: false });
  expect(regions.center).toEqual(ALL_OLD.center);
});

test("a region whose new build is not taken by the platform keeps the one that it has, and none before it", async () => {
  const { code, told } = await update({ regions: ALL_OLD, refuses: ["small"] }, "--timeout", "1s");
  expect(code).toBe(1);
  expect(told).toContain("A request to the Cloudflare API failed.");
  expect((await state()).regions.small).toMatchObject({ build: "old", draining: false });
});

test("a hub that does not answer leaves its region in service, and the end is told with what went before", async () => {
  const { code, told, calls } = await update({ regions: ALL_OLD, silent: ["/hubs/regional-large/admin"] });
  expect([code, did(calls)]).toEqual([1, ["deploy small"]]);
  expect(told).toContain("large: not changed");
  expect(told).toContain("regional-large may still drain");
  expect(told).toMatch(/small runs build \w{12}/);
  expect((await state()).regions.large).toMatchObject({ build: "old", draining: false });
});

test("a region that is well is not rolled back for a question about its clusters that is lost", async () => {
  const { code, calls } = await update({ regions: ALL_OLD, silent: ["/api/registry/status"] });
  expect([code, did(calls)]).toEqual([0, ["deploy small", "deploy large", "deploy center"]]);
});

test("a deployment warns about regions without a location hint", async () => {
  const { told } = await deploy({ regions: {} }, KEYS, "--dry-run");
  expect(told).toMatch(/warning: .* Set location_hint to .*afr for small/);
});

test("a dry run prints a warning of wrangler once for all regions, without colours", async () => {
  const warning = "\u001b[33m[WARNING]\u001b[0m Unexpected fields found: rutes";
  const { code, told, calls } = await deploy({ regions: {}, warning }, KEYS, "--dry-run");
  expect([code, calls.length]).toEqual([0, 3]);
  expect(told.match(/wrangler: .*/g)).toEqual(["wrangler: [WARNING] Unexpected fields found: rutes"]);
  expect((await deploy({ regions: {} }, KEYS, "--dry-run", "--region", "small")).told).not.toContain("wrangler:");
});

test("nothing is uploaded while a running hub is missing from the file, unless it is left behind", async () => {
  const hubs = [{ hub_id: "local-small", region: "small", tier: "local", state: "alive", clusters: 2 }];
  const platform = { regions: ALL_OLD, hubs };
  for (const { code, told, calls } of [
    await deploy(platform, KEYS, "--yes"),
    await run("rolling-update", platform, { MPREG_TOKEN: "admin" }, []),
  ]) {
    expect(told).toContain("local-small (local hub in small) is not in the file: 2 clusters");
    expect([code, did(calls)]).toEqual([2, []]);
  }
  const anyway = await deploy(platform, KEYS, "--yes", "--leave-behind", "--region", "small");
  expect([anyway.code, did(anyway.calls)]).toEqual([0, ["deploy small"]]);
});

/** `center` has its edge's copy, `large` has only the namespace, and `small` has neither. */
function withEdgeCopies(): void {
  cloudflare.namespaces = ["center", "large"].map((id) => ({ id, title: `mpreg-${id}-edge-copy` }));
  const bindings = [{ type: "kv_namespace", name: "EDGE_COPY", namespace_id: "center" }];
  cloudflare.scripts.set("mpreg-center", { bindings } as unknown as Script);
  onTestFinished(() => {
    Object.assign(cloudflare, { namespaces: [], limited: {} });
    cloudflare.scripts.clear();
  });
}

test.each([
  ["deploy", () => deploy({ regions: ALL_OLD }, {}, "--yes")],
  ["rolling-update", () => update({ regions: ALL_OLD })],
])("%s binds a KV namespace that was left over, and also works with a token that may not use KV", async (_, upload) => {
  const bound = async (): Promise<unknown[]> => {
    const { env } = parse(await readFile(pathOf("state/deploy/deployed/wrangler.toml"), "utf8"));
    return Object.values(env as object).map((region) => region.kv_namespaces);
  };
  const binding = "EDGE_COPY";
  withEdgeCopies();
  expect(await upload()).toMatchObject({ code: 0, told: expect.not.stringContaining("KV") });
  expect(await bound()).toEqual([[{ binding }], [{ binding, id: "large" }], [{ binding }]]);

  cloudflare.limited = { storage: "none" };
  expect(await upload()).toMatchObject({ code: 0, told: expect.stringMatching(/store no copy.*KV Storage > Edit/) });
  expect(await bound()).toEqual([[{ binding }], [], []]);
});

/** Puts `large` and `small` into the EU. */
async function withJurisdictions(): Promise<void> {
  withEdgeCopies();
  await rm(pathOf("state"), { recursive: true, force: true });
  await writeFile(pathOf("topology.yaml"), TOPOLOGY.replace(/id: (large|small),/g, "$& jurisdiction: eu,"));
  onTestFinished(async () => {
    await writeFile(pathOf("topology.yaml"), TOPOLOGY);
    await rm(pathOf("state"), { recursive: true, force: true });
  });
}

test("a KV namespace is created in its region's jurisdiction after the question, and destroy removes it", async () => {
  await withJurisdictions();
  expect([(await deploy({ regions: {} }, KEYS)).code, cloudflare.namespaces.length]).toEqual([2, 2]);
  const { code, told } = await deploy({ regions: {} }, KEYS, "--yes");
  expect([code, told]).toEqual([0, expect.stringContaining("mpreg-large-edge-copy has no jurisdiction")]);
  const [, , created] = cloudflare.namespaces;
  expect(created).toMatchObject({ title: "mpreg-small-edge-copy", jurisdiction: "eu" });
  expect(parse(await readFile(pathOf("state/deploy/deployed/wrangler.toml"), "utf8")).env).toMatchObject({
    large: { kv_namespaces: [{ id: "large" }] },
    small: { kv_namespaces: [{ id: created?.id }] },
  });
  expect((await run("destroy", { regions: {} }, {}, ["--yes"])).code).toBe(0);
  expect(cloudflare.namespaces.map(({ id }) => id)).toEqual(["center"]);
});

test("plan names a KV namespace outside its jurisdiction, and works if Cloudflare cannot be asked", async () => {
  await withJurisdictions();
  const plan = (env: Record<string, string>) =>
    promisify(execFile)(process.execPath, [COMMAND, "plan", pathOf("topology.yaml"), "--json"], { env });
  const inKv = (stdout: string): string[] => JSON.parse(stdout).warnings.filter((line: string) => line.includes("KV"));
  expect(inKv((await plan(apiEnv())).stdout)).toEqual([expect.stringMatching(/mpreg-large-edge-copy .* outside eu/)]);
  const refused = await plan({ ...apiEnv(), CLOUDFLARE_API_TOKEN: "wrong" });
  expect([inKv(refused.stdout), refused.stderr]).toEqual([[], expect.stringContaining("were not checked")]);
});

test("a rolling update does not leave a region's KV namespace to wrangler if it must have a jurisdiction", async () => {
  await withJurisdictions();
  await recordDeployment(await readDeployable(pathOf("topology.yaml")), pathOf("state"));
  cloudflare.faults = [{ call: /^GET .*kv\/namespaces/, status: 400 }];
  const { code, told, calls } = await update({ regions: ALL_OLD });
  expect([code, did(calls), told]).toEqual([1, [], expect.stringContaining("kv/namespaces")]);
});

test("without the paid plan, nothing is uploaded unless --yes is given", async () => {
  cloudflare.plans = ["r2_paid"];
  onTestFinished(() => void Object.assign(cloudflare, { plans: ["workers_paid"] }));
  const { code, told, calls } = await deploy({ regions: {} }, KEYS);
  expect([code, did(calls)]).toEqual([1, []]);
  expect(told).toMatch(/nothing was uploaded:\n +the account has no Workers Paid plan.*\n.*add --yes/);
  const anyway = await deploy({ regions: {} }, KEYS, "--yes");
  expect([anyway.code, did(anyway.calls).length]).toEqual([0, 3]);
  expect((await deploy(await state(), KEYS)).code).toBe(0);
});

test("a rolling update from a new checkout does not replace a region that has another federation's name", async () => {
  withEdgeCopies();
  await rm(pathOf("state"), { recursive: true, force: true });
  const { code, told, calls } = await update({ regions: ALL_OLD });
  expect([code, did(calls)]).toEqual([1, []]);
  expect(told).toContain("mpreg-center, which was not deployed for deployed");
  expect(Object.values((await state()).regions).some(({ draining }) => draining)).toBe(false);
});

test("destroy deletes the edges' KV namespaces, except that of another federation's script", async () => {
  withEdgeCopies();
  expect((await run("destroy", { regions: {} }, {}, ["--yes"])).code).toBe(0);
  expect(cloudflare.namespaces.map(({ id }) => id)).toEqual(["center"]);
});

test("a rolling update that cannot roll back names the drained hubs, and the command that undrains them", async () => {
  const platform = { regions: ALL_OLD, ill: ["small"], refusesRollback: true };
  const { code, told } = await update(platform, "--timeout", "0.5s");
  expect([code, (await state()).regions.small?.draining]).toEqual([1, true]);
  expect(told).toMatch(/small runs build \w{12}, still drained: regional-small\n +large runs build old, not drained/);
  expect(told).toContain("mpreg undrain small --url https://mpreg-small.acme.workers.dev");
  const refused = await update({ regions: (await state()).regions }, "--regions", "small");
  expect([refused.code, (await state()).regions.small?.draining]).toEqual([1, true]);
  const again = await update({ regions: (await state()).regions }, "--regions", "small", "--yes");
  expect([again.code, (await state()).regions.small?.draining]).toEqual([0, false]);
  expect(again.told).toContain("the update ends the drain of regional-small");
});

test("an interrupted deployment or rolling update says in which state each region is", async () => {
  const platform = { regions: ALL_OLD, interruptedAt: "large" };
  const deployed = await deploy(platform, KEYS, "--yes", "--renew-secrets");
  expect(deployed.told).toMatch(
    /small: runs .* new secrets\n +large: its upload did not finish.*\n +center: .* old secrets/,
  );
  expect(deployed.code).toBeNull();
  const updated = await update(platform);
  expect(updated.told).toMatch(/small: updated\n +large: .* may still be drained\n +center: not touched/);
  expect([updated.code, updated.told]).toEqual([1, expect.stringContaining("mpreg undrain large --url")]);
});

test("after the keys were lost, --renew-secrets uploads every region before it waits for their links", async () => {
  const platform = { regions: ALL_OLD, needsSameBuild: true, feed: { key: "a key that was lost", hosts: [] } };
  const { code, told, calls } = await deploy(platform, KEYS, "--yes", "--renew-secrets", "--wait", "0.5s");
  expect([code, did(calls).length]).toEqual([0, 3]);
  expect(told).toContain("MPREG_PEER_KEY differs from that of center, large, small");
  const rotation = { ...KEYS, MPREG_PEER_KEY_PREVIOUS: platform.feed.key };
  const careful = await deploy(platform, rotation, "--yes", "--renew-secrets", "--wait", "0.5s");
  expect([careful.code, did(careful.calls)]).toEqual([1, ["deploy small"]]);
  expect(careful.told).not.toContain("differs from");
});

/** The named regions run in the account, and the Worker `storefront` is an operator at `small`. */
function withBoundWorker(...regions: string[]): void {
  const put = (name: string, binding: Binding): unknown =>
    cloudflare.scripts.set(name, { bindings: [binding] } as unknown as Script);
  for (const id of regions)
    put(`mpreg-${id}`, { type: "ratelimit", name: "CLIENT_RATE", namespace_id: String(numberOf("deployed")) });
  const props = { role: "operator" };
  put("storefront", { type: "service", name: "MPREG", service: "mpreg-small", entrypoint: "Api", props });
  onTestFinished(async () => {
    Object.assign(cloudflare, { boundByPages: [], faults: [] });
    cloudflare.scripts.clear();
    await writeFile(pathOf("topology.yaml"), TOPOLOGY);
    await rm(pathOf("state"), { recursive: true, force: true });
  });
}

const withRole = (role: string): string =>
  `${TOPOLOGY}security: { authorization: { highest_binding_role: ${role} } }\n`;
const destroy = (env: Record<string, string>, ...options: string[]) => run("destroy", { regions: {} }, env, options);

test("destroy names each bound Worker before it asks and in a dry run, and prints each step once", async () => {
  withBoundWorker("center", "small");
  cloudflare.boundByPages = ["mpreg-center"];
  for (const { told } of [await destroy({}, "--dry-run"), await destroy({})]) {
    expect(told).toContain("the Worker storefront is bound to mpreg-small");
    expect(told).toContain("a Pages project is bound to mpreg-center");
  }
  expect(cloudflare.scripts.size).toBe(3);
  cloudflare.faults = [{ call: /mpreg-small\/references/, status: 500 }];
  const env = { MPREG_URL: "http://127.0.0.1:1", CLOUDFLARE_ACCOUNT_ID: ACCOUNT.id };
  const { code, told } = await destroy(env, "--yes");
  expect([code, [...cloudflare.scripts.keys()]]).toEqual([0, ["storefront"]]);
  expect(told.match(/delete the script mpreg-small/g)).toHaveLength(1);
  for (const line of ["MPREG_URL is ignored", `account: ${ACCOUNT.name}`, "not all Workers"])
    expect(told).toContain(line);
});

test("destroy fails if it leaves a region that was renamed, or deployed under the federation's former name", async () => {
  withBoundWorker("center", "former");
  const { code, told } = await destroy({}, "--yes");
  expect([code, [...cloudflare.scripts.keys()]]).toEqual([1, ["mpreg-former", "storefront"]]);
  expect(told).toContain("add the region former to");

  withBoundWorker("center");
  await recordDeployment(await readDeployable(pathOf("topology.yaml")), pathOf("state"));
  await writeFile(pathOf("topology.yaml"), TOPOLOGY.replace("name: deployed", "name: renamed"));
  const renamed = await destroy({}, "--yes");
  expect([renamed.code, renamed.told]).toEqual([1, expect.stringContaining("deployed mpreg-center as deployed")]);
});

test("a deployment names the Worker whose binding loses its role or its region", async () => {
  withBoundWorker("center", "large", "small");
  const toldBy = async (text: string, ...options: string[]): Promise<string> => {
    await writeFile(pathOf("topology.yaml"), text);
    const { told, calls } = await deploy({ regions: ALL_OLD }, KEYS, ...options);
    expect(did(calls)).toEqual([]);
    return told;
  };
  await writeFile(pathOf("topology.yaml"), withRole("admin"));
  await recordDeployment(await readDeployable(pathOf("topology.yaml")), pathOf("state"));
  expect(await toldBy(withRole("operator"))).not.toContain("storefront");
  expect(await toldBy(TOPOLOGY)).toMatch(/storefront is bound to mpreg-small, which would refuse all its calls/);
  const withoutSmall = withRole("admin").replace(/.*small.*\n/g, "");
  expect(await toldBy(withoutSmall, "--leave-behind")).toMatch(/storefront is bound to mpreg-small, whose region/);
});

test("a rolling update uses the folder's file, and guards the role of a bound Worker", async () => {
  withBoundWorker("center", "large", "small");
  await mkdir(pathOf("project"));
  await writeFile(pathOf("project/mpreg-federation.yaml"), withRole("viewer"));
  const env = { MPREG_TOKEN: "admin" };
  const updateOf = (region: string) =>
    mpreg({ regions: ALL_OLD }, env, ["rolling-update", "--watch", "0", "--regions", region], pathOf("project"));
  const refused = await updateOf("small");
  expect([refused.code, did(refused.calls)]).toEqual([1, []]);
  expect(refused.told).toContain("the Worker storefront is bound to mpreg-small");
  const harmless = await updateOf("large");
  expect([harmless.code, did(harmless.calls)]).toEqual([0, ["deploy large"]]);
});
