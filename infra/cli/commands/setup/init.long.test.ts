import { execFile } from "node:child_process";
import { appendFile, mkdtemp, readFile, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";
import { expect, onTestFinished, test } from "vitest";
import { parse } from "yaml";

const COMMAND = join(import.meta.dirname, "../../../bin/mpreg.js");

test("init reads a list of copies and a pasted check, and plan names the total and the freshness", async () => {
  const cwd = await mkdtemp(join(tmpdir(), "mpreg-init-"));
  onTestFinished(() => rm(cwd, { recursive: true, force: true }));
  const mpreg = (...words: string[]) => promisify(execFile)(process.execPath, [COMMAND, ...words], { cwd });
  const a = "https://a.shop.test";
  const b = "https://b.shop.test";
  const copies = `Cambridge=${a},Portland, ME=${b} Virginia=${b}`;

  const init = await mpreg("init", "--host", "shop.test", "--copy", copies, "--check", "https://shop.test/up?deep=1");
  expect(init.stdout).toMatch(/Cambridge, ENG, GB \(for another Cambridge.*\n.*Portland, ME, US\n.*Ashburn, VA, US\n/);
  expect(init.stderr).toContain(`two copies have the URL ${b}`);
  expect(parse(await readFile(join(cwd, "sites.yaml"), "utf8")).services).toMatchObject([
    { host_header: "site", check: "/up?deep=1", clusters: [a, b, b].map((url) => ({ endpoints: [url] })) },
  ]);

  await appendFile(join(cwd, "mpreg-federation.yaml"), "proxy: { site_freshness: 5s }\n");
  const { stdout } = await mpreg("plan", "--site-rps", "100");
  expect(stdout).toMatch(/^total +\S+ +(\S+)\nYour profile is economy, so expect \1 USD.*\n.* within 5 s\./m);
  expect(stdout).not.toMatch(/leases|authorization\.open/);
  expect(stdout).toMatch(
    /^Serves:\n +shop.test: web, from web-cambridge .*\nSurvives:\n.*its 3 clusters.*\n.*any one region\nCosts:\n +(\S+) USD[\s\S]*expect \1 USD/,
  );

  const billOf = async () =>
    JSON.parse((await mpreg("plan", "--site-rps", "100", "--json")).stdout).bills.economy.monthly;
  const plain = await billOf();
  const file = join(cwd, "sites.yaml");
  await writeFile(
    file,
    (await readFile(file, "utf8")).replace("    check:", "    failover: single_active\n    check:"),
  );
  // The benchmark `bill` counts 101 USD more.
  expect(Math.abs((await billOf()) - plain - 101)).toBeLessThan(6);

  const federation = join(cwd, "mpreg-federation.yaml");
  const security = { authorization: { open: ["/health", "/api/route", "/proxy", "/openapi.json"] } };
  await writeFile(federation, JSON.stringify({ ...parse(await readFile(federation, "utf8")), security }));
  expect((await mpreg("plan")).stdout).toMatch(/\/api\/route.*\/proxy.*security.authorization.open to \[\/health, /);
});

/** Runs `init` as in a terminal, and returns its output and the sites file. */
async function initWith(flags: string, answers: string[]): Promise<{ stdout: string; file: unknown }> {
  const cwd = await mkdtemp(join(tmpdir(), "mpreg-init-"));
  onTestFinished(() => rm(cwd, { recursive: true, force: true }));
  const words = ["--import=data:text/javascript,process.stdin.isTTY=true", COMMAND, "init", ...flags.split(" ")];
  const running = promisify(execFile)(process.execPath, words, { cwd });
  running.child.stderr?.on("data", (text: string) => {
    if (!text.endsWith(": ")) return;
    running.child.stdin?.write(`${answers.shift()}\n`);
    if (answers.length === 0) running.child.stdin?.end();
  });
  const { stdout } = await running;
  return { stdout, file: parse(await readFile(join(cwd, "sites.yaml"), "utf8")) };
}

test("init keeps every host and URL, and repeats only the question whose answer is wrong", async () => {
  const urls = ["https://a.shop.test", "https://b.shop.test"];
  const { stdout, file } = await initWith("--host www.shop.test --host shop.test --check other.test/up", [
    ...["shop.test", "try.shop.test"],
    ...["ftp://a.shop.test", urls.join(), "Florida", "Frankfurt/Main", ""],
    "www.shop.test/health",
  ]);
  expect(stdout).toContain("--only-host try.shop.test\nWhen that works, move www.shop.test, shop.test:");
  expect(file).toMatchObject({
    sites: [{ hosts: ["www.shop.test", "shop.test", "try.shop.test", "shop.localhost"] }],
    services: [{ check: "/health", clusters: urls.map((url) => ({ place: "Frankfurt/Main", endpoints: [url] })) }],
  });
});

test("init asks for the delivery, and writes a provider for dns", async () => {
  const { stdout, file } = await initWith("--copy London=https://a.shop.test --check /", [
    "shop.test",
    "",
    "both",
    "DNS",
  ]);
  expect(stdout).toContain("CLOUDFLARE_API_TOKEN and DNS_TOKEN");
  expect(file).toMatchObject({ dns: { token: `\${DNS_TOKEN}` }, sites: [{ hosts: ["shop.test"], delivery: "dns" }] });
});
