/** `mpreg dr-drill`: rehearses disaster recovery by restoring a backup into a fresh local planet. */

import { type ChildProcess, spawn } from "node:child_process";
import { randomBytes } from "node:crypto";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import type { Command } from "commander";
import type { Target } from "../../../base/api.ts";
import { CommandError, EXIT } from "../../../base/errors.ts";
import { programFile } from "../../../base/layout.ts";
import { counted } from "../../../base/plural.ts";
import { afterExit } from "../../../base/runtime/reaper.ts";
import type { FederationState } from "../../../local/federation-state.ts";
import { portIsFree } from "../../../local/ports.ts";
import { readBackup } from "../../backup/backup-file.ts";
import { type Comparison, compare } from "../../backup/compare.ts";
import { clustersPerHub, planetFor } from "../../backup/drill-planet.ts";
import type { Secret } from "../../backup/seal.ts";
import { endSteps, print, progress, step } from "../../output.ts";
import { wholeNumber } from "../../parse-number.ts";
import { mpregLine } from "../../shell.ts";
import { onStopSignal } from "../../stop-signals.ts";
import { table } from "../../table.ts";
import { resolveTarget, type TargetOptions, withTarget } from "../../target.ts";
import { backupTo, checked, restoreFrom, type SecretOptions, secretOf, withSecret } from "./backup.ts";

interface DrillOptions extends TargetOptions, SecretOptions {
  readonly port: string;
}

interface Phase {
  readonly phase: "backup" | "start" | "restore" | "compare";
  readonly took_ms: number;
}

interface Drill {
  readonly ok: boolean;
  readonly federation: string;
  readonly groups: number;
  readonly keys: number;
  readonly clusters: number;
  readonly eventual_keys: number;
  /** Recovery time: from starting an empty planet until the restore is verified. */
  readonly rto_ms: number;
  /** Recovery point: the age of the backup when the recovery began. */
  readonly rpo_ms: number;
  readonly phases: readonly Phase[];
  readonly differences: Comparison["differences"];
}

const MPREG = programFile("cli");
/** Distance between the base ports to try. A planet uses a range of consecutive ports. */
const PORTS_APART = 100;
const PORTS_TRIED = 20;
const DIFFERENCES_SHOWN = 20;
/** Restored clusters and eventual keys spread by gossip, so the hub that is read may not have them at once. */
const COMPARISONS = 3;
const SPREADS_MS = 2_000;

export function drillCommand(drill: Command): Command {
  return withSecret(withTarget(drill))
    .argument("[backup]", "the backup to restore (default: take one now)")
    .option("--port <port>", "first port of the fresh planet", "18080")
    .action(run);
}

async function run(file: string | undefined, options: DrillOptions): Promise<void> {
  const folder = await mkdtemp(join(tmpdir(), "mpreg-drill-"));
  const place = join(folder, "planet");
  // The planet is detached and holds the backup's data, so it must not outlive a drill that is killed.
  const reaper = afterExit('"$1" "$2" stop --state-dir "$3"; rm -rf "$4"', process.execPath, MPREG, place, folder);
  const stopping = new AbortController();
  onStopSignal(
    () => {
      progress("stopping the drill's planet; a second signal leaves it running");
      stopping.abort();
    },
    () => {
      reaper.kill("SIGKILL");
      progress(`left running: ${mpregLine("stop", place)} ends it`);
      process.exit(EXIT.failed);
    },
  );
  try {
    const drill = await carriedOut(folder, file, options, stopping.signal, reaper);
    endSteps();
    print(options.json, drill, () => told(drill));
    if (!drill.ok) process.exitCode = EXIT.failed;
  } finally {
    await mpreg(reaper, "stop", "--state-dir", place);
    await rm(folder, { recursive: true, force: true });
    reaper.kill("SIGKILL");
    // Exit explicitly, because pending hub requests would keep the process alive.
    if (stopping.signal.aborted) {
      progress("the drill was stopped, and has left nothing behind");
      process.exit(EXIT.failed);
    }
  }
}

async function carriedOut(
  folder: string,
  given: string | undefined,
  options: DrillOptions,
  stop: AbortSignal,
  reaper: ChildProcess,
): Promise<Drill> {
  const phases: Phase[] = [];
  const stopped = new Promise<never>((_, reject) => {
    stop.addEventListener("abort", () => reject(new CommandError("the drill was stopped")));
  });
  stopped.catch(() => undefined);
  const timed = async <T>(phase: Phase["phase"], work: () => Promise<T>): Promise<T> => {
    if (stop.aborted) await stopped;
    step(`${phase} …`);
    const began = performance.now();
    // Do not interrupt the start phase, because `mpreg stop` might miss a half-started planet.
    const result = await (phase === "start" ? work() : Promise.race([work(), stopped]));
    phases.push({ phase, took_ms: Math.round(performance.now() - began) });
    return result;
  };
  // Encrypt even the temporary backup, with a throwaway key.
  const secret: Secret | null = given === undefined ? { key: randomBytes(32) } : await secretOf(options);
  const file = given ?? join(folder, "backup");
  if (given === undefined) {
    const source = await resolveTarget(options, "admin");
    await timed("backup", () => backupTo(file, secret, source));
  }
  const summary = await checked(file, secret);
  const planet = planetFor(summary, await clustersPerHub(readBackup(file, secret)));
  const began = Date.now();
  const fresh = await timed("start", () => startPlanet(folder, planet, options, reaper));
  const oldest = Math.min(...summary.groups.map(({ taken_at }) => Date.parse(taken_at)));
  await timed("restore", () => restoreFrom(file, secret, fresh, { takeOver: true, ignoreClock: true, isDrill: true }));
  const { keys, differences } = await timed("compare", async () => {
    const copy = join(folder, "restored");
    for (let left = COMPARISONS; ; await sleep(SPREADS_MS)) {
      await backupTo(copy, secret, fresh);
      const found = await compare(readBackup(file, secret), readBackup(copy, secret));
      if (found.differences.length === 0 || --left === 0) return found;
    }
  });
  return {
    ok: differences.length === 0,
    federation: summary.federation,
    groups: summary.groups.length,
    keys,
    clusters: summary.clusters ?? 0,
    eventual_keys: summary.eventual_keys ?? 0,
    rto_ms: Date.now() - began,
    rpo_ms: began - oldest,
    phases,
    differences: differences.slice(0, DIFFERENCES_SHOWN),
  };
}

async function startPlanet(
  folder: string,
  planet: string,
  { port }: DrillOptions,
  reaper: ChildProcess,
): Promise<Target> {
  const topology = join(folder, "planet.yaml");
  await writeFile(topology, planet);
  const free = await freePort(wholeNumber(port, "--port", { least: 1, most: 65_535 }));
  const place = ["--state-dir", join(folder, "planet"), "--port", String(free), "--topology", topology];
  const { code, stdout, stderr } = await mpreg(reaper, "start", "--detach", "--json", ...place);
  if (code !== 0) throw new CommandError(`no fresh planet to restore into:\n${stderr}${stdout}`);
  const state = JSON.parse(stdout) as FederationState;
  return { url: state.url, token: state.tokens.admin };
}

async function freePort(first: number): Promise<number> {
  for (let port = first; port < first + PORTS_TRIED * PORTS_APART; port += PORTS_APART)
    if (await portIsFree(port)) return port;
  throw new CommandError(`no free port from ${first} on: name another with --port`);
}

/** The command keeps the reaper's input open, so that the reaper never meets a half-started planet. */
function mpreg(
  reaper: ChildProcess,
  ...args: readonly string[]
): Promise<{ code: number | null; stdout: string; stderr: string }> {
  return new Promise((resolve, reject) => {
    // Detached, so that Ctrl-C reaches only the drill, which then cleans up.
    const child = spawn(process.execPath, [MPREG, ...args], {
      detached: true,
      // On a server, even a loopback address can be a real promotion.
      env: { ...process.env, MPREG_OUTGOING_CALLS: "none" },
      stdio: ["ignore", "pipe", "pipe", reaper.stdin],
    });
    const said = { stdout: "", stderr: "" };
    child.stdout?.on("data", (text: Buffer) => {
      said.stdout += text.toString();
    });
    child.stderr?.on("data", (text: Buffer) => {
      said.stderr += text.toString();
    });
    child.once("error", reject);
    child.once("close", (code) => resolve({ code, ...said }));
  });
}

const seconds = (ms: number): string => `${(ms / 1_000).toFixed(1)} s`;

function told(drill: Drill): string {
  const { ok, federation, groups, keys, clusters, eventual_keys, rto_ms, rpo_ms, phases, differences } = drill;
  const outcome = ok
    ? `${federation} was restored completely: ${counted(keys, "key")} in ${counted(groups, "group")}, ${counted(clusters, "cluster")} and ${counted(eventual_keys, "eventual key")} match the backup`
    : `${federation} differs from the backup after the restore:`;
  const lines = [outcome, ...differences.map(({ group, key, what }) => `  ${what}: ${key} of ${group}`), ""];
  const rows = table(
    [
      { title: "phase", value: (one: Phase) => one.phase },
      { title: "took", value: (one: Phase) => seconds(one.took_ms), align: "right" },
    ],
    phases,
  );
  const times = [`recovery time (RTO): ${seconds(rto_ms)}`, `age of the restored state (RPO): ${seconds(rpo_ms)}`];
  return [...lines, rows, "", ...times].join("\n");
}
