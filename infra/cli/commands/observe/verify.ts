/** `mpreg verify`: checks that a running federation's platform behaves as MPREG assumes. */
import { existsSync, statSync } from "node:fs";
import { access, constants, writeFile } from "node:fs/promises";
import type { Command } from "commander";
import { EXIT, usageError } from "../../../base/errors.ts";
import { refuseUnwritable, UnusablePath } from "../../../base/runtime/files.ts";
import { addressesOf } from "../../../deploy/deployable-sites.ts";
import { deployedHosts } from "../../../deploy/deployed-hosts.ts";
import { readFederationState } from "../../../local/federation-state.ts";
import type { Consent } from "../../guard.ts";
import { endSteps, print, progress, step } from "../../output.ts";
import { guardOverwrite } from "../../overwritten.ts";
import { knownName, separateNames } from "../../parse-name.ts";
import { durationMs } from "../../parse-time.ts";
import { onStopSignal } from "../../stop-signals.ts";
import { wrapped } from "../../table.ts";
import { resolveTarget, type TargetOptions, withTarget } from "../../target.ts";
import {
  CHECK_NAMES,
  type CheckName,
  type CheckResult,
  INTERRUPTED,
  type VerifyOptions,
  type VerifyReport,
  verify,
} from "../../verify/verify.ts";
import { edgeUrl, webAddress } from "../../web-address.ts";

/**
 * Time limit for all checks. With the last request and the cleanup, the command ends within five minutes. A wait for new
 * addresses does not count.
 */
const TIME_LIMIT_MS = 210_000;

/** A new host needs its DNS record and its certificate. */
const NEW_HOST_WAIT_MS = 60_000;

interface Flags extends TargetOptions, Consent {
  readonly only?: readonly string[];
  readonly clusterUrl?: string;
  readonly site?: readonly string[];
  readonly wait: string;
  readonly report: string;
}

export function verifyCommand(command: Command): Command {
  return withTarget(command)
    .argument("[urls...]", "edges of the federation (default: those of the local planet or node)")
    .option("--only <check...>", `run only these checks: ${CHECK_NAMES.join(", ")}`, separateNames)
    .option("--cluster-url <url>", "a page to health-check and proxy to (default: /health of the last edge)")
    .option("--site <url...>", "sites to visit, such as https://www.shop.example (default: those deployed from here)")
    .option("--wait <time>", "how long a check waits for links, routes or a health check", "20s")
    .option("--report <file>", "where to write the report", "mpreg-verify.json")
    .action(run);
}

async function run(urls: readonly string[], flags: Flags): Promise<void> {
  await refuseUnwritableReport(flags.report);
  const only = flags.only?.map(checkNamed) ?? CHECK_NAMES;
  const waitMs = durationMs(flags.wait, "--wait");
  const clusterUrl = flags.clusterUrl === undefined ? undefined : webAddress(flags.clusterUrl, "--cluster-url");
  const sites = flags.site?.map((site) => webAddress(site, "--site"));
  await guardOverwrite(flags.report, "a report of mpreg verify", /"edges":.*"started_at":/s, flags);
  const edges = await edgesOf(urls, flags);
  const report = await verify({
    only,
    waitMs,
    clusterUrl,
    sites: sites ?? addressesOf((await deployedHosts(edges[0].url, flags.stateDir)) ?? []),
    edges,
    ...stopping(),
    onStart: (check) => {
      if (process.stderr.isTTY) step(`checking ${check}`);
    },
    onResult: (result) => {
      endSteps();
      if (!flags.json) print(false, null, () => resultText(result));
    },
  });
  print(flags.json, report, () => verifySummary(report));
  await writeFile(flags.report, `${JSON.stringify(report, null, 2)}\n`).catch((error: Error) => {
    throw usageError(`the report was not written (${error.message}): choose another file with --report`);
  });
  progress(`wrote ${flags.report}`);
  if (!report.passed) process.exitCode = EXIT.failed;
}

/** Runs all checks at the end of a deployment, and shows only those that found something wrong. */
export function verifyDeployment(edges: VerifyOptions["edges"], sites: readonly string[]): Promise<VerifyReport> {
  return verify({
    only: CHECK_NAMES,
    waitMs: NEW_HOST_WAIT_MS,
    clusterUrl: undefined,
    sites,
    edges,
    ...stopping(),
    onStart: (check) => step(`verifying ${check}`),
    onResult: (result) => {
      endSteps();
      if (result.status === "failed" || result.status === "warning") progress(resultText(result));
    },
  });
}

/** An existing file, such as /dev/null, is written in place, so its own permissions count and not its directory's. */
async function refuseUnwritableReport(file: string): Promise<void> {
  if (!existsSync(file) || statSync(file).isDirectory()) return refuseUnwritable(file);
  await access(file, constants.W_OK).catch(() => {
    throw new UnusablePath(`${file} cannot be written: choose another file with --report`);
  });
}

function checkNamed(typed: string): CheckName {
  const name = knownName(typed, CHECK_NAMES);
  if (name === undefined) throw usageError(`--only ${typed}: expected one of ${CHECK_NAMES.join(", ")}`);
  return name as CheckName;
}

async function edgesOf(urls: readonly string[], flags: Flags): Promise<VerifyOptions["edges"]> {
  const [first, ...others] = urls.map((url) => ({ url: edgeUrl(url, "URL"), token: flags.token ?? null }));
  if (first) return [first, ...others];
  const target = await resolveTarget(flags, "admin");
  const planet = (flags.url ?? flags.region) === undefined ? await readFederationState(flags.stateDir) : null;
  const [entry = target, ...rest] = planet?.regions.map(({ url }) => ({ ...target, url })) ?? [];
  return [entry, ...rest];
}

/** Returns a signal that aborts the checks on Ctrl-C or at the time limit. The process keeps running, so that it can clean up. */
function stopping(): Pick<VerifyOptions, "signal" | "pauseLimit"> {
  const stop = new AbortController();
  let endsAt = Date.now() + TIME_LIMIT_MS;
  const arm = (): NodeJS.Timeout =>
    setTimeout(() => stop.abort(new Error("the time limit was reached")), Math.max(0, endsAt - Date.now())).unref();
  let timer = arm();
  const pauseLimit = (): (() => void) => {
    const pausedAt = Date.now();
    clearTimeout(timer);
    return () => {
      endsAt += Date.now() - pausedAt;
      timer = arm();
    };
  };
  onStopSignal(
    () => {
      progress("stopping after the cleanup");
      stop.abort(INTERRUPTED);
    },
    () => process.exit(EXIT.failed),
  );
  return { signal: stop.signal, pauseLimit };
}

function resultText({ check, status, expected, findings }: CheckResult): string {
  const line = (label: string, text: string): string => wrapped(`  ${`${label}:`.padEnd(10)}${text}`, " ".repeat(12));
  return [
    `${check}: ${status}`,
    line("expected", expected),
    ...findings.map(({ status, found }) => line(status === "ok" ? "found" : status, found)),
    ...new Set(findings.flatMap(({ advice }) => (advice ? [line("to do", advice)] : []))),
    "",
  ].join("\n");
}

export function verifySummary({ federation, passed, interrupted, checks, took_ms }: VerifyReport): string {
  const statuses = checks.map(({ status }) => status);
  const counts = [...new Set(statuses)].map(
    (status) => `${statuses.filter((each) => each === status).length} ${status}`,
  );
  const outcome = interrupted ? "the run was interrupted after" : `${federation} ${passed ? "passed" : "failed"} in`;
  return `${outcome} ${Math.round(took_ms / 1_000)} s: ${counts.join(", ")}`;
}
