/** Runs the trial's measurements against a stand-in on which each assumption is true, false or not measurable. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { expect, onTestFinished, test } from "vitest";
import { startAccount } from "../stand-in/account.ts";
import type { Cloudflare } from "../stand-in/api.ts";

const NAMES = {
  lifetimes: "isolates' lifetimes",
  cache: "the cache behind a binding",
  ranges: "ranges",
  calls: "the calls in one request",
  billed: "the billed time of a call to a hub",
};
const HOLDS = "as assumed";
const DIFFERS = "NOT as assumed";
const UNKNOWN = "unknown";

async function trial(change: (cloudflare: Cloudflare) => void, file = "film.mp4", fileHeaders = {}) {
  const directory = await mkdtemp(join(tmpdir(), "mpreg-facts-"));
  const { cloudflare, network, env, close } = await startAccount(directory, "acme");
  onTestFinished(async () => {
    await close();
    await rm(directory, { recursive: true, force: true });
  });
  const files = await network.serveFiles(fileHeaders);
  change(cloudflare);
  const run = async (...flags: string[]) => {
    const child = spawn(process.execPath, [join(import.meta.dirname, "measure.ts"), "trial-1", ...flags], {
      env: { ...env, TRIAL_FILE_URL: `${files}/${file}` },
    });
    const [out, errors, [code]] = await Promise.all([text(child.stdout), text(child.stderr), once(child, "exit")]);
    return { out, errors, code };
  };
  const ended = await run();
  const part = (pattern: string): Record<string, string | undefined> =>
    Object.fromEntries(
      Object.entries(NAMES).map(([key, name]) => [key, new RegExp(`^${name}: ${pattern}`, "m").exec(ended.out)?.[1]]),
    );
  expect(cloudflare.unknownCalls).toEqual([]);
  const verdicts = part("(.*)");
  const measured = part(".*\n  assumed: .*\n  measured: (.*)");
  return { ...ended, verdicts, measured, run, left: () => [...cloudflare.scripts.keys()] };
}

const all = (verdict: string) => Object.fromEntries(Object.keys(NAMES).map((key) => [key, verdict]));

test("each true assumption is confirmed, although the new address answers some requests with pages", async () => {
  let requests = 0;
  const { verdicts, measured, code, left } = await trial((cloudflare) => {
    cloudflare.isUnknownAt = (host) => {
      if (!host.endsWith(".workers.dev")) return false;
      cloudflare.unknownPage = ++requests < 100 ? cloudflare.unknownPage : { status: 500, text: "error code: 1104" };
      return [1, 2, 7, 100].includes(requests);
    };
  });
  expect(verdicts).toEqual(all(HOLDS));
  expect(measured).toMatchObject({
    billed: expect.stringMatching(/^2\.0 ms .* 1\.0 ms for a fetch/),
    calls: expect.stringContaining("31 of 64 calls passed in turn, and 31 at once"),
    lifetimes: expect.stringContaining("met 11 isolate(s), where the model expects 11"),
  });
  expect([code, left()]).toEqual([0, []]);
}, 180_000);

test("each false assumption is reported with its figure", async () => {
  const { verdicts, measured, code, left } = await trial(({ facts }) => {
    facts.hasCacheBehindBinding = false;
    facts.honoursCacheLevel = false;
    facts.billedMs = { rpc: 90, fetch: 90 };
    facts.isolates = { count: 1, lifeMs: Infinity };
    facts.invocations = Infinity;
  });
  expect(verdicts).toEqual(all(DIFFERS));
  expect(measured).toEqual({
    cache: "0 of 10 reads found it, and 10 of 10 without a binding",
    ranges: expect.stringMatching(/^Range: 200 MISS, HEAD: 200 MISS, with no-store: 206 DYNAMIC/),
    billed: expect.stringMatching(/^90\.0 ms /),
    lifetimes: expect.stringMatching(/met 1 isolate.* at most 890 s/),
    calls: "64 of 64 calls passed in turn, and 64 at once",
  });
  expect([code, left()]).toEqual([0, []]);
}, 180_000);

test("a fact that cannot be measured gets its reason, and the others go on", async () => {
  const change = ({ facts }: Cloudflare): void => {
    facts.mayReadAnalytics = false;
    facts.isolates = { count: 3, lifeMs: 60_000 };
    facts.invocations = 16;
  };
  const { verdicts, measured } = await trial(change, "film.mp4", { "cf-ray": "1-DUB" });
  expect(verdicts).toEqual({ cache: HOLDS, lifetimes: DIFFERS, calls: DIFFERS, billed: UNKNOWN, ranges: UNKNOWN });
  expect(measured.billed).toMatch(/^could not measure, because .*not authorized.*Account Analytics/);
  expect(measured.ranges).toMatch(/^could not measure, because .* is behind Cloudflare/);
}, 180_000);

test("missing figures, and a file that is never cached, confirm nothing", async () => {
  const { measured } = await trial(({ facts }) => Object.assign(facts, { billedMs: null }), "page");
  expect(measured.billed).toMatch(/^could not measure, because the analytics had no settled figures/);
  expect(measured.ranges).toMatch(/^could not measure, because the cache ignores this file anyway/);
}, 180_000);

test("a run that measures nothing fails, and leaves nothing", async () => {
  const { verdicts, code, left } = await trial((cloudflare) => {
    cloudflare.faults = [{ call: /^PUT .*-front$/, status: 400 }];
  });
  expect([verdicts, code, left()]).toEqual([all(UNKNOWN), 1, []]);
}, 180_000);

test("after a refused upload, nothing is guessed, and a failed removal can be repeated", async () => {
  const { verdicts, measured, code, errors, run, left } = await trial((cloudflare) => {
    const deletion = /^DELETE .*-bound$/;
    cloudflare.faults = [/^PUT .*-front$/, deletion, deletion].map((call) => ({ call, status: 400 }));
  });
  expect(verdicts).toEqual(all(UNKNOWN));
  expect(measured.cache).toMatch(/^could not measure, because Cloudflare answered 400 to PUT/);
  expect([code, left()]).toEqual([1, ["mpreg-trial-1-probe-bound"]]);
  expect(errors).toContain("mpreg-trial-1-probe-bound was not removed");
  expect([(await run("--remove")).code, left()]).toEqual([0, []]);
}, 180_000);
