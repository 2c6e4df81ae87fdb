/** `mpreg lock`: runs a command on one machine at a time. */
import { setTimeout as sleep } from "node:timers/promises";
import type { Command } from "commander";
import { isTransient, type Target } from "../../base/api.ts";
import { CommandError, EXIT, usageError } from "../../base/errors.ts";
import { Job } from "../../base/job.ts";
import { type Grant, type Holder, Lock } from "../lock/lock.ts";
import { GRACE_MS, Renewal } from "../lock/renewal.ts";
import { progress } from "../output.ts";
import { durationMs } from "../parse-time.ts";
import { onStopSignal } from "../stop-signals.ts";
import { resolveTarget, type TargetOptions, withTarget } from "../target.ts";
import { visibleJson } from "../visible.ts";
import { scopeOption } from "./scopes.ts";
import { scopeOf, shortValue } from "./values.ts";

interface LockFlags extends TargetOptions {
  readonly scope?: string;
  readonly ttl: string;
  readonly timeout?: string;
}

/** Events without `text` are printed only as JSON, so that a cron job that succeeds sends no mail. */
type Report = (event: string, fields: object, text?: string) => void;

const TTL = { unit: "s", leastMs: 3_000, mostMs: 86_400_000 } as const;
const POLL_MS = 500;

export function lockCommand(command: Command): Command {
  return withTarget(command.usage("[options] <key> -- <command...>"))
    .argument("<key>", "name of the lock, which is a strong key")
    .argument("<command...>", "the program and its arguments, run with MPREG_FENCING_TOKEN set")
    .option("--ttl <time>", "how long the lock outlives a holder that has died", "30s")
    .option("--timeout <time>", "how long to wait for the lock, or 0 to try once (default: no limit)")
    .addOption(scopeOption("global"))
    .action(runLocked);
}

async function runLocked(key: string, words: readonly string[], flags: LockFlags): Promise<void> {
  // Require `--`. Without it, mpreg would silently take flags of the user's command, such as --region, as its own.
  if (process.argv.at(-words.length - 1) !== "--")
    throw usageError(`write -- before the command: lock ${key} -- ${words[0]} …`);
  if (words[0] === "") throw usageError("the command after -- is empty");
  const ttlMs = durationMs(flags.ttl, "--ttl", TTL);
  const waitMs = flags.timeout === undefined ? Infinity : durationMs(flags.timeout, "--timeout", { unit: "s" });
  const target = (): Promise<Target> => resolveTarget(flags, "operator");
  const scope = await scopeOf(await target(), flags.scope);
  // Standard output belongs to the command.
  const report: Report = (event, fields, text) => {
    if (flags.json) progress(visibleJson({ event, lock: key, ...fields }));
    else if (text !== undefined) progress(`mpreg: ${text}`);
  };
  const lock = new Lock({ target, key, scope, ttlMs });
  const grant = await acquire(lock, key, waitMs, report);
  const { lease, fencingToken } = grant;
  try {
    report("acquired", { fencing_token: fencingToken, lease_id: lease });
    const job = await startJob(words, {
      MPREG_FENCING_TOKEN: String(fencingToken),
      MPREG_FENCE: `${key}@${fencingToken}`,
      MPREG_LEASE: lease,
    });
    let stopping: Promise<void> | undefined;
    const renewal = new Renewal(lock, grant, ttlMs, ({ reason, graceMs }) => {
      stopping = job.stop(graceMs);
      report("lost", { reason }, `stopping the command, because the lock ${key} is lost: ${reason}`);
    });
    const exitCode = await job.exited;
    process.exitCode = stopping ? EXIT.lockLost : exitCode;
    // Processes that the command left in the background must not outlive the lock either.
    await (stopping ?? job.stop(GRACE_MS));
    renewal.stop();
    report("exited", { exit_code: exitCode });
  } finally {
    await lock.release(lease).catch(({ message }: Error) => {
      report("not_released", { reason: message }, `${key} was not released, and expires with its lease: ${message}`);
    });
  }
}

async function acquire(lock: Lock, key: string, waitMs: number, report: Report): Promise<Grant> {
  const deadline = performance.now() + waitMs;
  let obstacle: CommandError | null = null;
  for (;;) {
    const reported = obstacle?.message;
    try {
      const holder = await lock.holder();
      const grant = holder ? null : await lock.tryAcquire();
      if (grant) return grant;
      if (holder?.lease === null)
        throw usageError(`${key} is a key without a lease, so it never becomes free: delete it, or use another name`);
      obstacle = heldBy(key, holder);
    } catch (error) {
      // Fail if the first attempt fails, which suggests a wrong address. Once we are waiting for the lock, retry
      // transient errors.
      if (obstacle === null || !isTransient(error)) throw error;
      obstacle = error;
    }
    if (performance.now() >= deadline) throw obstacle;
    if (obstacle.message !== reported) report("waiting", { reason: obstacle.message }, `waiting: ${obstacle.message}`);
    // Random, so that the processes that wait do not all try at the same moment.
    await sleep(POLL_MS * (0.5 + Math.random()));
  }
}

function heldBy(key: string, holder: Holder | null): CommandError {
  const error = `the lock ${key} is held by ${holder ? shortValue(holder.value) : "another process"}`;
  return new CommandError(error, EXIT.lockHeld, { error, holder });
}

/**
 * Starts the command and forwards signals to it. The handlers are installed first, so that an early signal cannot end
 * mpreg without releasing the lock.
 */
async function startJob(words: readonly string[], env: Readonly<Record<string, string>>): Promise<Job> {
  let job: Job | undefined;
  onStopSignal(
    (signal) => job?.signal(signal),
    () => job?.signal("SIGKILL"),
  );
  // Ctrl-Z would suspend the renewals but not the job, which is outside the terminal's process group.
  process.on("SIGTSTP", () => undefined);
  job = await Job.start(words, env);
  return job;
}
