/** `mpreg lock`: runs a command on one machine at a time. */
import { constants, hostname } from "node:os";
import type { Command } from "commander";
import { connect, type Held, LockError } from "../../../../client/index.ts";
import { pause } from "../../../../lib/waits.ts";
import { checkKey, commandError, type Target } from "../../../base/api.ts";
import { CommandError, EXIT, usageError } from "../../../base/errors.ts";
import { Job } from "../../../base/job.ts";
import { progress } from "../../output.ts";
import { separateNames } from "../../parse-name.ts";
import { durationMs } from "../../parse-time.ts";
import { onStopSignal } from "../../stop-signals.ts";
import { resolveTarget, type TargetOptions, withTarget } from "../../target.ts";
import { visibleJson } from "../../visible.ts";
import { edgeUrl } from "../../web-address.ts";
import { scopeOf, shortValue } from "../values.ts";
import { scopeOption } from "./scopes.ts";

interface LockFlags extends TargetOptions {
  readonly scope?: string;
  readonly edges?: readonly string[];
  readonly ttl: string;
  readonly timeout?: string;
  readonly hold?: string;
}

/** Events without `text` are printed only as JSON, so that a cron job that succeeds sends no mail. */
type Report = (event: string, fields: object, text?: string) => void;

const TTL = { leastMs: 3_000, mostMs: 86_400_000 } as const;
/** The most time that a job gets between SIGTERM and SIGKILL. */
const GRACE_MS = 5_000;
/** A job is killed while this share of the TTL remains. */
const KILL_MARGIN = 1 / 10;
const TOKEN_EVERY_MS = 10_000;

export function lockCommand(command: Command): Command {
  return withTarget(command.usage("[options] <key> -- <command...>"))
    .argument("<key>", "name of the lock, which is a strong key")
    .argument("<command...>", "the program and its arguments, run with MPREG_FENCING_TOKEN set")
    .option("--ttl <time>", "how long the lock outlives a holder that has died", "30s")
    .option("--timeout <time>", "how long to wait for the lock, or 0s to try once (default: no limit)")
    .option("--hold <time>", "keep the lock at least this long, so that later machines skip a short cron job")
    .option("--edges <urls>", "edges to fail over between, separated by commas, the preferred first", separateNames)
    .addOption(scopeOption("global"))
    .action(runLocked);
}

async function runLocked(key: string, words: readonly string[], flags: LockFlags): Promise<void> {
  // Require `--`. Without it, mpreg would silently take flags of the user's command, such as --region, as its own.
  if (process.argv.at(-words.length - 1) !== "--")
    throw usageError(`write -- before the command: lock ${key} -- ${words[0]} …`);
  if (words[0] === "") throw usageError("the command after -- is empty");
  const ttlMs = durationMs(flags.ttl, "--ttl", TTL);
  const timeoutMs = flags.timeout === undefined ? Infinity : durationMs(flags.timeout, "--timeout");
  const holdMs = flags.hold === undefined ? 0 : durationMs(flags.hold, "--hold", { mostMs: TTL.mostMs });
  if (holdMs > 0 && timeoutMs >= holdMs)
    progress("warning: other machines outwait --hold, and then run the command too. To skip it, add --timeout 0s");
  checkKey(key);
  const named = flags.edges?.map((url) => edgeUrl(url, "--edges")) ?? [];
  const resolve = (): Promise<Target> => resolveTarget({ ...flags, ...(named[0] && { url: named[0] }) }, "operator");
  let target = await resolve();
  // A job may outlive its token. No renewal waits for the next one, because finding a server can take seconds.
  setInterval(async () => (target = await resolve().catch(() => target)), TOKEN_EVERY_MS).unref();
  const edges = [...new Set([target.url, ...named, ...(target.servers ?? target.edges ?? [])])];
  // A waiter outlasts a refused token only if another one can follow.
  const mpreg = connect({ edges, fetch: target.fetch, token: flags.token ?? (() => target.token) });
  const scope = await scopeOf(target, flags.scope);
  // Standard output belongs to the command.
  const report: Report = (event, fields, text) => {
    if (flags.json) progress(visibleJson({ event, lock: key, ...fields }));
    else if (text !== undefined) progress(`mpreg: ${text}`);
  };
  const stop = new AbortController();
  let job: Promise<Job> | undefined;
  const forward = (signal: NodeJS.Signals): void =>
    void job?.then(
      (it) => it.signal(signal),
      () => undefined,
    );
  // A waiter leaves the queue before it ends, so that the next one need not wait for its lease.
  const passOn = (signal: NodeJS.Signals): void =>
    job ? forward(signal) : stop.abort(128 + constants.signals[signal]);
  const kill = (): void => (job ? forward("SIGKILL") : process.exit(stop.signal.reason));
  const interrupted = new AbortController();
  const interrupt = (signal: NodeJS.Signals): void => {
    interrupted.abort();
    passOn(signal);
  };
  onStopSignal(interrupt, kill, ["SIGINT", "SIGTERM", "SIGQUIT"]);
  // Daemons reload or reopen their logs on these signals, so they may come any number of times.
  process.on("SIGHUP", passOn).on("SIGUSR1", forward).on("SIGUSR2", forward);
  const work = async ({ fencingToken, fence, lease, signal }: Held): Promise<void> => {
    report("acquired", { fencing_token: fencingToken, lease_id: lease });
    // Ctrl-Z would suspend the renewals but not the job, which is outside the terminal's process group.
    process.on("SIGTSTP", () => undefined);
    const releaseAt = performance.now() + holdMs;
    job = Job.start(words, { MPREG_FENCING_TOKEN: String(fencingToken), MPREG_FENCE: fence, MPREG_LEASE: lease });
    await supervise(await job, signal, ttlMs, report);
    if (holdMs > 0) await pause(releaseAt - performance.now(), AbortSignal.any([signal, interrupted.signal]));
  };
  const waiting = (obstacle: Error, isFirst: boolean): void => {
    // A failure of the first attempt suggests a wrong address.
    if (isFirst && !(obstacle instanceof LockError)) throw obstacle;
    const reason = explained(target, obstacle).message;
    report("waiting", { reason }, `waiting: ${reason}`);
  };
  const notReleased = ({ message }: Error): void =>
    report("not_released", { reason: message }, `${key} was not released, and expires with its lease: ${message}`);
  const value = { host: hostname(), pid: process.pid };
  try {
    await mpreg.lock(key, work, { scope, ttlMs, timeoutMs, value, waiting, notReleased, signal: stop.signal });
  } catch (error) {
    if (stop.signal.aborted) process.exitCode = stop.signal.reason;
    else if (job && error instanceof LockError) process.exitCode ??= EXIT.lockLost;
    else throw explained(target, error as Error);
  }
}

/** Waits for the job, and stops it before the lease expires if the lock is lost. */
async function supervise(job: Job, lost: AbortSignal, ttlMs: number, report: Report): Promise<void> {
  let stopping: Promise<void> | undefined;
  const stop = (): void => {
    const { reason, message, remainingMs } = lost.reason as LockError;
    stopping = job.stop(Math.max(0, Math.min(GRACE_MS, remainingMs - KILL_MARGIN * ttlMs)));
    report("lost", { reason }, `stopping the command, because ${message}`);
  };
  if (lost.aborted) stop();
  lost.addEventListener("abort", stop);
  const exitCode = await job.exited;
  process.exitCode = stopping ? EXIT.lockLost : exitCode;
  // Processes that the command left in the background must not outlive the lock either.
  await (stopping ?? job.stop(GRACE_MS));
  lost.removeEventListener("abort", stop);
  report("exited", { exit_code: exitCode });
}

function explained(target: Target, thrown: Error): Error {
  if (!(thrown instanceof LockError)) return commandError(target, thrown);
  const { code, key, holder = null, message } = thrown;
  if (code !== "lock_held") return code === "not_a_lock" ? usageError(message) : new CommandError(message);
  const error = holder?.value ? `the lock ${key} is held by ${shortValue(holder.value)}` : message;
  return new CommandError(error, EXIT.lockHeld, { error, holder });
}
