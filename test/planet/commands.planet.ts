/** The commands for daily work, against real hubs. */
import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from "vitest";
import { LocalPlanet, type RunningCommand, until } from "./local-planet.ts";
import { PATIENCE_MS } from "./questions.ts";
import { canComplete, completed, SHELLS } from "./shell-completion.ts";

const PATIENTLY = { timeout: PATIENCE_MS };
let planet: LocalPlanet;

beforeAll(async () => {
  planet = await LocalPlanet.at(join(import.meta.dirname, "three-regions.yaml"));
  await planet.start();
});
afterAll(() => planet.remove());

/** The output of a command that must succeed. */
async function output(line: string): Promise<string> {
  const { code, stdout, stderr } = await planet.mpreg(...line.split(" "));
  expect(code, `${line}\n${stderr}${stdout}`).toBe(0);
  return stdout;
}

function background(...args: string[]): RunningCommand {
  const command = planet.background(...args);
  onTestFinished(() => void command.child.kill("SIGKILL"));
  return command;
}

/** The `sleep` is a child of the job and keeps its output open, so `ended` shows that the whole process group has ended. */
async function holding(
  flags: string,
  trap = ":",
): Promise<RunningCommand & { readonly lease: string; readonly fence: string }> {
  const script = `${trap}; sleep 600 & echo $MPREG_LEASE $MPREG_FENCE; wait`;
  const command = background("lock", ...flags.split(" "), "--", "sh", "-c", script);
  const line = await until("the job runs", PATIENCE_MS, async () => command.printed.stdout.trim());
  const [lease = "", fence = ""] = line.split(" ");
  return { ...command, lease, fence };
}

test("clusters, services and hubs are listed and shown, by names in any letter case", async () => {
  expect(await output("clusters --region EU_West --service Search")).toMatch(
    /^CLUSTER .*\nlondon-1 .*\nstockholm-1 .*\n$/,
  );
  expect(await output("clusters show London-1")).toMatch(/\ncheckout +\w+ +2\.3\.0 +300 /);
  expect(await output("services")).toMatch(/\nsearch +\d\/4 /);
  expect(await output("services show search")).toMatch(/\nstockholm-1 +eu-west /);
  expect(await output("hubs --region ap-southeast")).toMatch(/^HUB .*\nregional-ap .*\nlocal-sin .*\n$/);
  expect(await output("hubs show Regional-EU")).toMatch(/\nglobal +(leader|follower) /);
});

test("a cluster of another region is drained, maintained and removed", async () => {
  await output(`register --id extra --lat 53 --lon 0 --endpoint ${planet.state.url} --service checkout:1 --yes`);
  // A hub redirects writes to the owner only for ten seconds, unless gossip has brought it the record.
  await expect.poll(() => output("clusters"), PATIENTLY).toContain("extra");
  await expect.poll(() => output("clusters drain extra"), PATIENTLY).toContain("extra: draining");
  expect(await output("clusters undrain extra")).toContain("extra: passing");
  expect(await output("clusters maintenance extra --from 1h --for 1h --yes")).toContain("\nmaintenance from ");
  expect(await planet.mpregJson("clusters", "maintenance", "extra", "--end")).toMatchObject({ maintenance: null });
  await output("clusters remove extra");
  await expect.poll(() => output("clusters"), PATIENTLY).not.toContain("extra");
});

test("two settings that are changed at the same time both take effect", async () => {
  await Promise.all([output("config set gossip.fanout 5"), output("config set registry.ramp_up 2m")]);
  await expect
    .poll(() => output("config --hub local-sin"), PATIENTLY)
    .toMatch(/fanout +agreed +yes +5\n.*ramp_up +agreed +yes +120s\n/s);
  await output("config unset registry.ramp_up");
  await expect.poll(() => output("config"), PATIENTLY).toMatch(/fanout +agreed .*ramp_up +file /s);
});

test("regional leases and keys are found without naming their scope", async () => {
  const lease = (await output("leases grant 10m --scope eu-west")).trim();
  await output(`state put jobs/a 1 --scope eu-west --lease ${lease}`);
  expect(await output("state list jobs/")).toMatch(/\njobs\/a +eu-west /);
  await expect.poll(() => output("leases"), PATIENTLY).toMatch(/ eu-west +10m .* jobs\/a\n/);
  expect(await output(`leases renew ${lease}`)).toContain("expires at");
  await output(`leases revoke ${lease} --yes`);
  expect(await output("state list jobs/")).toBe("no keys under jobs/\n");
});

test("logs --follow prints earlier lines, and each new line once", async () => {
  const { printed } = background("logs", "local-sin", "--follow", "--since", "1h");
  await expect.poll(() => printed.stdout, PATIENTLY).toContain(" local-sin hub_started");
  for (const key of ["first", "second"]) {
    await planet.call(null, `/hubs/local-sin/api/state/${key}?scope=region:ap-southeast`, {
      method: "PUT",
      role: "operator",
      body: 1,
    });
    await expect.poll(() => printed.stdout, PATIENTLY).toContain(`ap-southeast:${key}`);
  }
  expect(printed.stdout.match(/ap-southeast:first/g)).toHaveLength(1);
});

test("a revoked token cannot read logs", async () => {
  const token = (await output("token --role admin --subject former")).trim();
  await output(`token revoke ${token}`);
  const headers = { authorization: `Bearer ${token}` };
  await expect.poll(async () => (await planet.call(null, "/admin/logs", { headers })).status, PATIENTLY).toBe(401);
});

test("with --json, a usage error is JSON too", async () => {
  const { code, stdout } = await planet.mpreg("clusters", "show", "--json");
  expect([code, JSON.parse(stdout)]).toEqual([2, { error: "missing required argument 'cluster'" }]);
});

describe("lock", () => {
  test("jobs in three regions run one after the other, with rising fencing tokens", async () => {
    const file = join(planet.stateDir, "tokens");
    const job = [
      "sh",
      "-c",
      'echo $MPREG_FENCING_TOKEN >>"$0"; sleep 1; echo $MPREG_FENCING_TOKEN >>"$0"; exit 3',
      file,
    ];
    const runs = planet.state.regions.map(({ region }) =>
      planet.mpreg("lock", "turns", "--region", region, "--", ...job),
    );
    expect(await Promise.all(runs)).toMatchObject([{ code: 3 }, { code: 3 }, { code: 3 }]);
    const tokens = (await readFile(file, "utf8")).trim().split("\n").map(Number);
    expect(tokens).toEqual(tokens.toSorted((a, b) => a - b));
    expect(new Set(tokens).size).toBe(3);
  });

  test("a held lock is renewed and refused to others, until a signal ends its job", async () => {
    const { child, ended, lease } = await holding("held", "trap 'exit 9' TERM");
    const expiry = async (): Promise<string> =>
      (await planet.mpregJson<{ expires_at: string }>("leases", "show", lease)).expires_at;
    const first = await expiry();
    expect(await planet.mpreg("lock", "held", "--timeout", "0", "--", "echo", "ran")).toMatchObject({
      code: 75,
      stdout: "",
    });
    await expect.poll(expiry, PATIENTLY).not.toBe(first);
    child.kill("SIGTERM");
    expect((await ended).code).toBe(9);
    expect(await output("lock held --timeout 0 -- echo --json --version")).toBe("--json --version\n");
  });

  test("--hold keeps the lock after a short job, until its time is over or a signal arrives", async () => {
    const cron = ["lock", "cron", "--timeout", "0", "--hold"];
    const { child, ended, printed } = background(...cron, "1h", "--json", "--", "sh", "-c", "exit 3");
    await expect.poll(() => printed.stderr, PATIENTLY).toContain('"exited"');
    expect(await planet.mpreg(...cron, "1h", "--", "echo", "ran")).toMatchObject({ code: 75, stdout: "" });
    child.kill("SIGTERM");
    expect((await ended).code).toBe(3);
    expect(await planet.mpreg(...cron, "100ms", "--", "echo", "ran")).toMatchObject({ code: 0, stdout: "ran\n" });
    expect((await planet.mpreg("lock", "cron", "--hold", "100ms", "--", "true")).stderr).toContain("add --timeout 0s");
  });

  test("signals that reload a daemon reach the job each time, and a later stop is still graceful", async () => {
    const signals = ["SIGHUP", "SIGUSR1", "SIGUSR2", "SIGHUP"] as const;
    const script = `for (const name of ${JSON.stringify([...new Set(signals)])}) process.on(name, () => console.log(name));
      process.on("SIGQUIT", () => process.exit(9));
      setInterval(() => undefined, 1000);
      console.log("runs");`;
    const { child, ended, printed } = background("lock", "daemon", "--", process.execPath, "-e", script);
    let expected = "runs\n";
    await expect.poll(() => printed.stdout, PATIENTLY).toBe(expected);
    for (const signal of signals) {
      child.kill(signal);
      expected += `${signal}\n`;
      await expect.poll(() => printed.stdout, PATIENTLY).toBe(expected);
    }
    child.kill("SIGQUIT");
    expect((await ended).code).toBe(9);
  });

  test("a waiter that is interrupted leaves the queue", async () => {
    await holding("queued");
    const { child, ended } = background("lock", "queued", "--", "echo", "ran");
    await expect.poll(() => output("state list queued/"), PATIENTLY).toContain("queued/.waiters/");
    child.kill("SIGINT");
    expect(await ended).toMatchObject({ code: 130, stdout: "" });
    expect(await output("state list queued/")).toBe("no keys under queued/\n");
  });

  test("a revoked lease kills a job that ignores SIGTERM, and fences off its writes", async () => {
    const { ended, lease, fence } = await holding("revoked", "trap '' TERM");
    await output(`state put guarded 1 --fence ${fence}`);
    await output(`leases revoke ${lease} --yes`);
    expect((await planet.mpreg("state", "put", "guarded", "2", "--fence", fence)).stderr).toContain("fenced_off");
    expect(await ended).toMatchObject({ code: 76, stderr: expect.stringContaining("the lock revoked is lost") });
  });

  test("a command without -- is not run, because it would lose its flags", async () => {
    expect(await planet.mpreg("lock", "a", "echo", "--region", "eu-west")).toMatchObject({ code: 2, stdout: "" });
  });

  test("a signal in the job's first moment reaches the job, and the lock is released", async () => {
    expect((await planet.mpreg("lock", "early", "--", "sh", "-c", "kill $PPID; exec sleep 600")).code).toBe(143);
    await output("lock early --timeout 0 -- true");
  });

  test("the job ends when mpreg is killed", async () => {
    const { child, ended, lease } = await holding("killed");
    expect(await output(`leases show ${lease}`)).toMatch(/\nkeys +killed\n/);
    child.kill("SIGKILL");
    expect((await ended).code).toBeNull();
  });

  test("a missing program releases the lock, and an ordinary key is not waited for", async () => {
    expect((await planet.mpreg("lock", "plain", "--", "no-such-program")).code).toBe(127);
    await output("state put plain 1 --if-absent");
    expect(await planet.mpreg("lock", "plain", "--", "true")).toMatchObject({
      code: 2,
      stderr: expect.stringContaining("without a lease"),
    });
  });
});

describe.each(SHELLS)("Tab in %s", (shell) => {
  test.runIf(canComplete(shell)).each([
    ["mpreg clusters mai", "maintenance"],
    ["mpreg logs --level=w", "--level=warn"],
    ["mpreg start --topology federation.j", "federation.json"],
    ["mpreg clusters drain --state-dir . jak", "jakarta-1"],
  ])("completes %s", async (line, word) => {
    await expect.poll(() => completed(shell, line, planet.stateDir), PATIENTLY).toBe(word);
  });
});

test("when a region dies, its lock stops its job, and lists show the other regions", async () => {
  const { ended } = await holding("regional --scope ap-southeast --region ap-southeast --ttl 12s");
  const edges = ["ap-southeast", "us-east"].map((region) => planet.region(region).url);
  // Its TTL must cover an election, because the region may have the leader.
  const roaming = await holding(`roaming --edges ${edges} --token ${planet.state.tokens.operator} --ttl 30s`);
  await planet.kill("ap-southeast");
  expect(await ended).toMatchObject({ code: 76, stderr: expect.stringContaining("could not be renewed") });
  const expiry = async (): Promise<string> =>
    (await planet.mpregJson<{ expires_at: string }>("leases", "show", roaming.lease)).expires_at;
  const afterLoss = await until("the lease can be read", PATIENCE_MS, expiry);
  await expect.poll(expiry, PATIENTLY).not.toBe(afterLoss);
  expect(roaming.printed.stderr).toBe("");
  await expect.poll(() => output("state list"), PATIENTLY).toContain("ap-southeast could not be read");
  expect(await output("logs")).toContain(" global-hub ");
  expect(await planet.mpreg("hubs", "show", "local-sin")).toMatchObject({
    code: 1,
    stdout: expect.stringMatching(/\nlocal-sin +local /),
  });
});
