/** Makes ordinary mistakes with the commands of the catalog, in a folder whose namespace is shop. */
import { execFile } from "node:child_process";
import { writeFile } from "node:fs/promises";
import { createServer, type Server } from "node:http";
import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "vitest";
import { listen } from "../../infra/base/runtime/listen.ts";
import { LocalPlanet, type Outcome } from "./local-planet.ts";

const COMMAND = join(import.meta.dirname, "../../infra/bin/mpreg.js");
const NOTHING_LISTENS = "http://127.0.0.1:1";
const REFUSED = { code: 1, stdout: "", stderr: expect.stringContaining("nothing was changed") };
const servers: Server[] = [];
let planet: LocalPlanet;
let first = "";
let second = "";

/** Its check passes at /health and at /prod/up. */
async function application(): Promise<string> {
  const server = createServer(({ url = "" }, response) => {
    response.writeHead(["/", "/health", "/prod/up"].includes(url) ? 200 : 404).end();
  });
  servers.push(server);
  return `http://127.0.0.1:${await listen(server, 0)}`;
}

function mpreg(line: string, MPREG_CONFIRM = ""): Promise<Outcome> {
  const args = [COMMAND, ...line.split(" "), "--state-dir", planet.stateDir];
  const options = { cwd: planet.stateDir, env: { ...process.env, MPREG_CONFIRM } };
  return new Promise((resolve) =>
    execFile(process.execPath, args, options, (error, stdout, stderr) =>
      resolve({ code: error ? Number(error.code) : 0, stdout, stderr }),
    ),
  );
}

const register = (id: string, endpoint: string, flags = "", confirm?: string): Promise<Outcome> =>
  mpreg(
    `register --id ${id} --service ${id.split("-")[0]} --place Nairobi --endpoint ${endpoint} --check /health ${flags}`.trim(),
    confirm,
  );
const cluster = async (id: string): Promise<unknown> => (await planet.call(null, `/api/clusters/${id}`)).body;
const lacks = (service: string): string => `warning: shop/${service}: no healthy cluster would be left`;

async function apply(services: Record<string, string[]>, flags = ""): Promise<Outcome> {
  const declared = Object.entries(services).map(([name, urls]) => ({
    name,
    check: "/health",
    clusters: urls.map((url, i) => ({ id: `${name}-${i + 1}`, place: "Nairobi", endpoints: [url] })),
  }));
  await writeFile(join(planet.stateDir, "file.yaml"), JSON.stringify({ namespace: "shop", services: declared }));
  return mpreg(`apply file.yaml ${flags}`.trim());
}

beforeAll(async () => {
  [first, second] = await Promise.all([application(), application()]);
  planet = await LocalPlanet.at(join(import.meta.dirname, "one-region.yaml"));
  await planet.start();
  await writeFile(join(planet.stateDir, "mpreg-federation.yaml"), "commands: { namespace: shop }\n");
  expect(await register("web-1", first)).toMatchObject({ code: 0, stderr: "" });
});

afterAll(async () => {
  await planet.remove();
  for (const server of servers) server.close().closeAllConnections();
});

test.each(["drain web-1", "drain web-1 --wait", "remove web-1"])("clusters %s keeps the last copy", async (line) => {
  const outcome = await mpreg(`clusters ${line}`);
  expect(outcome).toEqual(REFUSED);
  expect(outcome.stderr.split(lacks("web"))).toHaveLength(2);
  expect(await cluster("web-1")).toMatchObject({ state: "passing" });
});

test.each([
  ["--namespace default", "would move to the namespace default"],
  ["--check /helth", "HTTP 404"],
  ['--check {"path":"/health","status":204}', "expected 204"],
  ["--place Tokyo --endpoint", "would lose its endpoint"],
])("register with %s does not replace the last copy", async (flags, reason) => {
  const isCopy = flags.endsWith("--endpoint");
  const outcome = await register("web-1", isCopy ? second : first, flags.replace(" --endpoint", ""));
  expect(outcome).toEqual(REFUSED);
  expect(outcome.stderr).toContain(reason);
  expect(await cluster("web-1")).toMatchObject({ namespace: "shop", health_check: { url: `${first}/health` } });
});

test("register moves the last copy to an address that works without a question", async () => {
  expect(await register("web-1", NOTHING_LISTENS)).toEqual(REFUSED);
  expect(await register("web-1", second)).toMatchObject({ code: 0, stderr: "" });
});

test("a check at another server hides no dead endpoint", async () => {
  const moved = await register("web-1", NOTHING_LISTENS, `--check ${second}/health`);
  expect(moved).toEqual(REFUSED);
  expect(moved.stderr).toContain(lacks("web"));
  expect(await register("web-1", second.replace("http:", "https:"), `--check ${second}/health`)).toEqual(REFUSED);
  for (const outcome of ["registered", "replaced"]) {
    const { stdout, stderr } = await register("web-2", NOTHING_LISTENS, `--check ${second}/health`);
    expect(stdout).toContain(outcome);
    expect(stderr).toContain("the check of web-2 asks the server of web-1");
  }
  await planet.call(null, "/api/clusters/web-2", { method: "DELETE" });
});

test("a copy whose window is planned does not replace a removed one, and covers only a drain long before", async () => {
  await register("web-2", first);
  await mpreg("clusters maintenance web-2 --from 2h --for 1h");
  const removed = await mpreg("clusters remove web-1");
  expect(removed).toEqual(REFUSED);
  expect(removed.stderr).toContain("web-2 does not count as healthy, because its maintenance window begins");
  expect(await mpreg("clusters drain web-1")).toMatchObject({ code: 0 });
  expect((await mpreg("clusters maintenance web-1 --end")).stderr).toContain("run mpreg clusters undrain web-1");
  await mpreg("clusters undrain web-1");
  await mpreg("clusters maintenance web-2 --from 5m --for 1h");
  expect(await mpreg("clusters drain web-1")).toEqual(REFUSED);
  expect(await mpreg("clusters remove web-2")).toMatchObject({ code: 0 });
});

test("a window replaces a longer one only on purpose", async () => {
  await register("web-2", first);
  const plan = (flags: string): Promise<Outcome> => mpreg(`clusters maintenance web-2 ${flags}`);
  expect(await plan("--from 2h --for 1h")).toMatchObject({ code: 0 });
  expect(await plan("--from 1h --for 3h")).toMatchObject({ code: 0 });
  expect(await plan("--from 2h --for 1h --force")).toEqual(REFUSED);
  expect(await plan("--from 2h --for 1h --replace")).toMatchObject({ code: 0 });
  await plan("--end");
});

test("a token of one namespace can look up the effect of a drain, and an agent's token needs --yes", async () => {
  const drainWith = async (flags: string): Promise<Outcome> =>
    mpreg(`clusters drain web-2 --token ${(await mpreg(`token ${flags}`)).stdout.trim()}`);
  const refused = await drainWith("--role agent --cluster web-2");
  expect(refused).toEqual(REFUSED);
  expect(refused.stderr).toContain("could not be looked up (an agent's token may not read it)");
  expect(await drainWith("--role operator --namespace shop")).toMatchObject({ code: 0, stderr: "" });
  expect(await mpreg("clusters remove web-2")).toMatchObject({ code: 0 });
});

test("apply asks before it gives the id of a registered last copy to another service", async () => {
  const clusters = [{ id: "web-1", place: "Nairobi", endpoints: [second] }];
  const file = { namespace: "shop", services: [{ name: "wbe", check: "/health", clusters }] };
  await writeFile(join(planet.stateDir, "typo.yaml"), JSON.stringify(file));
  const outcome = await mpreg("apply typo.yaml");
  expect(outcome).toEqual(REFUSED);
  expect(outcome.stderr).toContain(lacks("web"));
});

test("register reports a missing place, a similar service and a failed first check, and exits with 0", async () => {
  const { code, stderr } = await mpreg(`register --id typo --service wbe --endpoint ${first}/prod --check /up`);
  expect(code).toBe(0);
  expect(stderr).toContain("wbe is a new service in the namespace shop (did you mean web?)");
  expect(stderr).toMatch(/typo has no place, so it counts as next to its hub \S+ in \S+\./);
  expect(stderr).toMatch(/typo fails its first check: HTTP 404 .*\n.* --check \/prod\/up\n/);
  const again = await mpreg(`register --id typo --service wbe --endpoint ${NOTHING_LISTENS} --check /up --yes`);
  expect(again.stderr).toContain("typo fails its first check: cannot connect");
});

test("register does not report the failure that it has just corrected", async () => {
  await expect.poll(() => cluster("typo")).toMatchObject({ state: "critical" });
  const { stderr } = await mpreg(`register --id typo --service wbe --endpoint ${first} --check /health`);
  expect(stderr).not.toContain("fails its first check");
});

test("status names a service without a healthy cluster, whose dead copy can be removed without a question", async () => {
  await mpreg("clusters remove typo --yes");
  await register("dead-1", NOTHING_LISTENS);
  await expect.poll(() => cluster("dead-1")).toMatchObject({ state: "critical" });
  const { stdout } = await mpreg("status");
  expect(stdout).toMatch(/^[^\n]*, 1 without a healthy cluster.*\nservices without a healthy cluster\nshop\/dead\n/s);
  expect(await mpreg("clusters remove dead-1")).toMatchObject({ code: 0, stderr: "" });
});

test("the guards make no call that an agent's token may not make", async () => {
  const token = (await mpreg("token --role agent --cluster mail-1")).stdout.trim();
  expect(await register("mail-1", NOTHING_LISTENS, `--token ${token}`)).toMatchObject({
    code: 0,
    stderr: expect.stringMatching(/fails its first check|no check of mail-1 has failed yet/),
  });
  await register("mail-1", first, `--token ${token}`);
  expect(await mpreg(`clusters remove mail-1 --yes --token ${token}`)).toMatchObject({ code: 0 });
  expect(JSON.parse((await mpreg("audit --action refused --json")).stdout).entries).toEqual([]);
});

test("a cluster file's namespace comes before the folder's", async () => {
  const file = { id: "blog-1", namespace: "blog", endpoints: [first], services: [{ name: "blog" }] };
  await writeFile(join(planet.stateDir, "cluster.yaml"), JSON.stringify(file));
  await mpreg("register --file cluster.yaml");
  expect(await cluster("blog-1")).toMatchObject({ namespace: "blog" });
});

test("apply and rollback remove nothing that works without a question", async () => {
  expect(await apply({ search: [first] })).toMatchObject({ code: 0 });
  const other = await apply({ cart: [first] });
  expect(other).toEqual(REFUSED);
  expect(other.stderr).toContain(`${lacks("search")}\nwarning: the namespace shop would lose the service search\n`);
  expect((await apply({ search: [NOTHING_LISTENS] })).stderr).toContain(`${lacks("search")} (search-1: cannot connect`);
  expect(await apply({ search: [first, second] })).toMatchObject({ code: 0 });
  const back = await mpreg("rollback");
  expect(back).toEqual(REFUSED);
  expect(back.stderr).toContain("would lose the cluster search-2");
  expect(await mpreg("clusters drain search-2")).toMatchObject({ code: 0, stderr: "" });
  expect(await mpreg("rollback")).toMatchObject({ code: 0, stderr: "" });
  expect(await apply({ cart: [first] }, "--yes")).toMatchObject({ code: 0 });
});

test("apply and rollback keep a host, a promotion and single_active unless they have --yes", async () => {
  const clusters = [{ id: "db-1", place: "Nairobi", endpoints: [first] }];
  const applyWith = async (hosts: string[], keys: object, flags = ""): Promise<Outcome> => {
    const services = [{ name: "db", check: "/health", clusters, ...keys }];
    const file = { namespace: "bank", sites: [{ hosts, service: "db" }], services };
    await writeFile(join(planet.stateDir, "bank.yaml"), JSON.stringify(file));
    return mpreg(`apply bank.yaml ${flags}`.trim());
  };
  const refusal = (reason: string): object => ({ ...REFUSED, stderr: expect.stringContaining(reason) });
  const hosts = ["a.localhost", "b.localhost"];
  const single = { failover: "single_active" };
  const promoted = { ...single, promotion: { type: "agent" } };
  expect(await applyWith(hosts, single)).toMatchObject({ code: 0 });
  expect(await applyWith(hosts, promoted)).toMatchObject({ code: 0 });
  expect(await applyWith(["a.localhost"], promoted)).toEqual(refusal("would lose the site b.localhost"));
  expect(await applyWith(hosts, single)).toEqual(refusal("without a promotion"));
  expect(await mpreg("rollback --namespace bank")).toEqual(refusal("without a promotion"));
  expect(await applyWith(hosts, {})).toEqual(refusal("without single_active"));
  expect(await applyWith(hosts, {}, "--yes")).toMatchObject({ code: 0 });
});

test("the last copy of a site in maintenance is drained without a question", async () => {
  const clusters = [{ id: "news-1", place: "Nairobi", endpoints: [first] }];
  const file = {
    namespace: "news",
    sites: [{ hosts: ["news.localhost"], service: "news" }],
    services: [{ name: "news", check: "/health", clusters }],
  };
  await writeFile(join(planet.stateDir, "news.yaml"), JSON.stringify(file));
  expect(await mpreg("apply news.yaml")).toMatchObject({ code: 0 });
  expect(await mpreg("clusters drain news-1")).toEqual(REFUSED);
  expect(await mpreg("maintenance on news.localhost")).toMatchObject({ code: 0 });
  expect(await mpreg("clusters drain news-1")).toMatchObject({ code: 0, stderr: "" });
});

test("with MPREG_CONFIRM=0, a script drains, replaces and removes the last copy, and status shows the outage", async () => {
  const visit = await planet.call(null, "/proxy/web/", { headers: { "x-mpreg-namespace": "shop" } });
  expect(visit.status).toBe(200);
  const drained = await mpreg("clusters drain web-1 --wait", "0");
  expect(drained).toMatchObject({ code: 0, stderr: expect.stringContaining(lacks("web")) });
  expect(drained.stdout).toContain("no healthy cluster takes its clients");
  expect(await mpreg("clusters undrain web-1", "0")).toMatchObject({ code: 0 });
  expect(await register("web-1", first, "--place Tokyo", "0")).toMatchObject({ code: 0 });
  const removed = await mpreg("clusters remove web-1 --json", "0");
  expect(removed).toMatchObject({ code: 0, stderr: `${lacks("web")}\n` });
  expect(JSON.parse(removed.stdout)).toEqual({ cluster_id: "web-1", removed: true });
  await expect
    .poll(async () => (await mpreg("status")).stdout, { interval: 2_000 })
    .toMatch(/^[^\n]*open incident.*critical +Service \S*web had no healthy cluster left/s);
});
