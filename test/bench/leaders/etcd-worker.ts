/** The example's worker for etcd. It runs `etcdctl`, so that etcd is measured with its own client. */
import { execFile, spawn } from "node:child_process";
import { createInterface } from "node:readline";
import { setTimeout as sleep } from "node:timers/promises";
import { promisify } from "node:util";
import { DEFAULT_TTL_MS } from "../../../client/timeouts.ts";

const [id, ...endpoints] = process.argv.slice(2);
let rate = 0;
let revision = 0;
let token: number | null = null;

function etcdctl(...words: string[]): AsyncIterable<string> {
  const all = [`--endpoints=${endpoints.join()}`, "--write-out=json", ...words];
  return createInterface(spawn("etcdctl", all, { stdio: ["ignore", "pipe", "ignore"] }).stdout);
}

async function follow(): Promise<void> {
  for await (const line of etcdctl("watch", "config/rate", `--rev=${revision + 1}`))
    for (const { kv } of JSON.parse(line).Events ?? []) {
      [rate, revision] = [Number(atob(kv.value)), kv.mod_revision];
      console.log(`config/rate ${rate}`);
    }
}

/** The command prints its key once it has the lock, and exits when its session has expired. */
async function campaign(): Promise<void> {
  for await (const line of etcdctl("lock", "scheduler", `--ttl=${DEFAULT_TTL_MS / 1_000}`))
    token = JSON.parse(line).kvs[0].create_revision;
  token = null;
}

async function schedule(): Promise<void> {
  if (token !== null) await promisify(execFile)("psql", ["-Xc", `CALL run('${id}', ${token}, ${rate})`]);
}

await Promise.all(
  [follow, campaign, schedule].map(async (step) => {
    for (; ; await sleep(250)) await step();
  }),
);
