/** Runs `npm run deploy:trial`, also with `--cloudflare`, for which the environment names a stand-in. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { expect, onTestFinished, test } from "vitest";
import { startAccount } from "../stand-in/account.ts";

const WITHIN_MS = 600_000;

function start(env: Readonly<Record<string, string>>, ...flags: string[]) {
  const child = spawn(process.execPath, [join(import.meta.dirname, "main.ts"), ...flags], { env });
  onTestFinished(() => void child.kill());
  const ended = Promise.all([text(child.stdout), text(child.stderr), once(child, "exit")]);
  return { child, ended: ended.then(([out, errors, [code]]) => ({ told: out + errors, code })) };
}

async function account() {
  const directory = await mkdtemp(join(tmpdir(), "mpreg-account-"));
  const running = await startAccount(directory, "acme");
  onTestFinished(() => running.close().then(() => rm(directory, { recursive: true, force: true })));
  return running;
}

test("after a refused upload, the facts are still measured, and everything is removed", {
  timeout: WITHIN_MS,
}, async () => {
  const { told, code } = await start({}, "--fail").ended;
  expect([code, told.match(/: as assumed$/gm)?.length], told).toEqual([0, 5]);
});

test("--cloudflare uses the environment's account, and a false assumption is no failure", {
  timeout: WITHIN_MS,
}, async () => {
  const { cloudflare, network, env } = await account();
  cloudflare.facts.hasCacheBehindBinding = false;
  const more = { TRIAL_FILE_URL: `${await network.serveFiles()}/film.mp4`, JWT_SECRET_KEY: "short" };
  const { told, code } = await start({ ...env, ...more }, "--cloudflare").ended;
  expect([code, told.match(/.*: NOT as assumed$/gm)], told).toEqual([
    0,
    ["the cache behind a binding: NOT as assumed"],
  ]);
  expect(told).toContain("writes: ");
  expect([cloudflare.scripts.size, cloudflare.namespaces, cloudflare.unknownCalls]).toEqual([0, [], []]);
});

test("Ctrl-C ends the deployment but not the removal", { timeout: WITHIN_MS }, async () => {
  const { cloudflare, env } = await account();
  const { child, ended } = start(env, "--cloudflare");
  const { onScript } = cloudflare;
  // This is called for each upload and each deletion.
  cloudflare.onScript = (name) => onScript(name).then(() => void child.kill("SIGINT"));
  const { told, code } = await ended;
  expect([code, told.match(/^== .*/gm)?.slice(1)], told).toEqual([
    1,
    ["== Deploy", "== Remove", "== Remove the probes"],
  ]);
  expect([cloudflare.scripts.size, cloudflare.namespaces]).toEqual([0, []]);
});

test("--cloudflare does nothing without a token", async () => {
  expect(await start({}, "--cloudflare").ended).toEqual({
    code: 2,
    told: "--cloudflare needs CLOUDFLARE_API_TOKEN.\n",
  });
});
