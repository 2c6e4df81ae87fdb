/** `mpreg verify` passes on a working federation, and reports each broken assumption. */
import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "vitest";
import type { CheckName, VerifyReport } from "../../infra/cli/verify/verify.ts";
import type { Fault } from "./builds/faulty-platform.ts";
import { LocalPlanet, until } from "./local-planet.ts";
import { served } from "./questions.ts";

let planet: LocalPlanet;

beforeAll(async () => {
  planet = await LocalPlanet.at(join(import.meta.dirname, "three-regions.yaml"));
  await planet.start("--worker", join(import.meta.dirname, "builds/faulty-platform.ts"));
});

afterAll(() => planet.remove());

const reportFile = (): string => join(planet.stateDir, "report.json");

async function verify(fault: Fault, ...args: string[]) {
  await Promise.all(planet.state.regions.map(({ region }) => served(planet, region, `/fault/${fault}`)));
  const outcome = await planet.mpreg("verify", ...args, "--report", reportFile());
  return { ...outcome, report: JSON.parse(await readFile(reportFile(), "utf8")) as VerifyReport };
}

async function isClean(): Promise<boolean> {
  const scopes = ["global", ...planet.state.regions.map(({ region }) => `region:${region}`)];
  const paths = ["clusters", ...scopes.flatMap((scope) => [`state?scope=${scope}`, `leases?scope=${scope}`])];
  const answers = await Promise.all(paths.map((path) => served(planet, null, `/api/${path}`)));
  return answers.every(({ status }) => status === 200) && !/mpreg-verify|lease_id/.test(JSON.stringify(answers));
}

test("a working federation passes every check, and nothing is left behind", async () => {
  const { regions, tokens } = planet.state;
  const { code, stdout, report } = await verify(
    "well-placed",
    ...regions.map(({ url }) => url),
    "--token",
    tokens.admin,
    "--wait",
    "60s",
  );
  expect(code, stdout).toBe(0);
  // A busy machine may cause a warning about the latency of writes.
  expect(report.checks.filter(({ check, status }) => status !== "ok" && check !== "writes")).toMatchObject([
    { check: "sites", status: "skipped" },
    { check: "networks", status: "skipped" },
  ]);
  expect(stdout.match(/: 50 writes/g)).toHaveLength(4);
  expect(stdout).toMatch(/between .*: 8 invocations in one chain\n.*: 22 invocations with alarms/);
  expect(stdout.match(/bytes went through it and back/g)).toHaveLength(regions.length);
  expect(stdout).toContain("regional-eu runs in LHR (London");
  await until("the cleanup reaches every hub", 30_000, isClean);
});

test("an interrupted run cleans up", async () => {
  const running = planet.background("verify", "--only", "writes,hibernation", "--report", reportFile());
  await until("a lease exists", 30_000, async () => !(await isClean()));
  running.child.kill("SIGTERM");
  expect((await running.ended).stdout).toMatch(/not finished: interrupted.*cleanup: ok/s);
  await until("the cleanup reaches every hub", 30_000, isClean);
});

test("a token without the role admin is refused before any check", async () => {
  const { code, stderr } = await planet.mpreg("verify", "--token", planet.state.tokens.operator);
  expect([code, stderr]).toEqual([2, expect.stringContaining("the checks need admin")]);
});

test.each<[Fault, CheckName, number, RegExp]>([
  ["region-not-deployed", "links", 1, /but not joined: regional-sa\n/],
  ["misplaced", "placement", 0, /warning: +regional-ap runs in LHR.*ap-southeast and eu-west share the data centre/s],
  ["proof-dropped", "upgrades", 1, /us-east to eu-west: the 101 response has no valid proof/],
  ["short-chains", "chains", 1, /6 invocations in one chain, then status 508, error code: 1019/],
  ["alarms-extend-chains", "chains", 1, /with alarms in between, then status 508/],
  ["cached-reads", "writes", 1, /group global: .*a read did not return the value/],
  ["etags-dropped", "etags", 1, /had no ETag/],
  ["clock-stopped", "clock", 0, /warning: +the clock moved in 1 of 20/],
  ["old-routes", "routing", 1, /failed: .*its data was 60000 ms old/],
  ["checks-blocked", "cluster", 1, /too few health checks passed, and the cluster is (warning|critical)/],
  ["proxy-blocked", "cluster", 1, /the proxy answered 403/],
  ["no-hibernation", "hibernation", 0, /warning: +the object stayed in memory/],
  ["sockets-dropped", "hibernation", 1, /the socket closed/],
  ["token-quoted", "routing", 1, /Bearer <redacted>/],
  ["deletes-blocked", "routing", 1, /cleanup: failed.*mpreg clusters remove mpreg-verify-/s],
])("the fault %s is reported with advice by the check %s", async (fault, check, exitCode, finding) => {
  // Only this finding takes time to appear. It needs two failed checks and the opinion of a second hub.
  const wait = fault === "checks-blocked" ? "12s" : "4s";
  const { code, stdout, report } = await verify(fault, "--only", check, "--wait", wait);
  expect(stdout).toMatch(finding);
  expect(stdout).toContain("to do:");
  expect([code, report.passed]).toEqual([exitCode, exitCode === 0]);
  expect(JSON.stringify(report)).not.toContain("eyJ");
});

test("a region that joins after the first contact takes part in the checks", async () => {
  const { code, stdout } = await verify("region-joins-late", "--only", "links,upgrades");
  expect([code, stdout]).toEqual([0, expect.stringContaining("9 of 9 upgrades")]);
});

test("a cut between two regions is reported although the hubs relay around it", async () => {
  await planet.mpreg("chaos", "cut", "eu-west", "ap-southeast");
  await until("the missing link is reported", 60_000, async () => {
    const { code, stdout } = await verify("none", "--only", "links", "--wait", "0");
    return code === 1 && stdout.includes("regional-eu: no link to regional-ap");
  });
});
