/** Runs the checks against a federation and builds the report. */
import { callOk, problemIn } from "../cli/api.ts";
import { CommandError, EXIT, usageError } from "../cli/errors.ts";
import type { Target } from "../cli/target.ts";
import { type Check, type Finding, failed, messageOf } from "./check.ts";
import { cluster, routing } from "./clusters.ts";
import { chains, links, upgrades } from "./network.ts";
import { hibernation, placement } from "./objects.ts";
import { Session, type SessionOptions } from "./session.ts";
import { writes } from "./writes.ts";

/** Later checks depend on what earlier ones test, so the first failure is the one to fix. */
const CHECKS = { links, placement, upgrades, chains, writes, routing, cluster, hibernation };
export type CheckName = keyof typeof CHECKS;
export const CHECK_NAMES = Object.keys(CHECKS) as CheckName[];

const cleanup: Check = {
  expected: "no key, lease or cluster of this run remains",
  advice: "Remove the clusters whose names begin with mpreg-verify.",
  run: (session) => session.cleanUp(),
};

const TOKEN_ADVICE =
  "create a token with npx --no-install mpreg token --role admin, and pass it with --token or MPREG_TOKEN";

const WORST_FIRST = ["failed", "warning", "ok", "skipped"] as const;

/** The abort reason for Ctrl-C. Unlike the time limit, it does not indicate a fault of the federation. */
export const INTERRUPTED = new Error("interrupted");

export interface CheckResult {
  readonly check: CheckName | "cleanup";
  readonly status: Finding["status"];
  readonly expected: string;
  readonly findings: readonly Finding[];
  readonly took_ms: number;
}

export interface Report {
  readonly federation: string;
  readonly version: string;
  readonly edges: readonly string[];
  readonly started_at: string;
  readonly took_ms: number;
  readonly passed: boolean;
  /** True if the user stopped the run. */
  readonly interrupted: boolean;
  readonly checks: readonly CheckResult[];
}

export interface VerifyOptions extends SessionOptions {
  readonly only: readonly CheckName[];
  readonly onStart: (check: CheckResult["check"]) => void;
  readonly onResult: (result: CheckResult) => void;
}

export async function verify(options: VerifyOptions): Promise<Report> {
  const { edges, only, onStart, onResult } = options;
  const startedAt = new Date();
  const { federation, version, role } = await callOk(edges[0], ({ api }) => api.session.$get()).catch(
    (error: unknown) => askForAdmin(error, edges[0]),
  );
  if (role !== "admin") throw usageError(`the token has the role ${role}, but the checks need admin: ${TOKEN_ADVICE}`);
  const { hubs } = await callOk(edges[0], ({ api }) => api.registry.status.$get());
  const session = new Session(
    options,
    hubs.filter(({ state }) => state !== "left"),
  );
  const checks: CheckResult[] = [];
  for (const name of [...CHECK_NAMES.filter((name) => only.includes(name)), "cleanup" as const]) {
    onStart(name);
    const result = await runCheck(name, session);
    checks.push(result);
    onResult(result);
  }
  const interrupted = options.signal.reason === INTERRUPTED;
  return {
    federation,
    version,
    edges: edges.map(({ url }) => url),
    started_at: startedAt.toISOString(),
    took_ms: Date.now() - startedAt.getTime(),
    passed: !interrupted && checks.every(({ status }) => status !== "failed"),
    interrupted,
    checks,
  };
}

/** Replaces the advice of a 401, which names a role that suffices for the first call but not for the checks. */
function askForAdmin(error: unknown, { token }: Target): never {
  const problem = problemIn(error);
  if (problem.status !== 401) throw error;
  const reason = token === null ? "no token was given" : problem.detail;
  throw new CommandError(
    `401 ${problem.code}: ${reason}\n  the checks need admin: ${TOKEN_ADVICE}`,
    EXIT.failed,
    problem,
  );
}

async function runCheck(name: CheckResult["check"], session: Session): Promise<CheckResult> {
  const check = name === "cleanup" ? cleanup : CHECKS[name];
  const { signal } = session.options;
  const startedAt = Date.now();
  const isAborted = (): boolean => signal.aborted && check !== cleanup;
  const found = isAborted() ? [] : await check.run(session).catch((error: unknown) => [failed(messageOf(error))]);
  const reason = `not finished: ${messageOf(signal.reason)}`;
  const unfinished: Finding =
    signal.reason === INTERRUPTED
      ? { status: "skipped", found: reason }
      : failed(reason, `Run it alone with --only ${name}`);
  const findings = (isAborted() ? [unfinished] : found).map((finding) => ({
    ...finding,
    found: withoutSecrets(finding.found, session.options),
    ...(["failed", "warning"].includes(finding.status) && { advice: finding.advice ?? check.advice }),
  }));
  const status = WORST_FIRST.find((status) => findings.some((finding) => finding.status === status)) ?? "skipped";
  return { check: name, status, expected: check.expected, findings, took_ms: Date.now() - startedAt };
}

/** Redacts secrets that an error message may quote, including the query of the cluster's URL. */
function withoutSecrets(text: string, { edges, clusterUrl }: SessionOptions): string {
  const secrets = [edges[0].token, clusterUrl && new URL(clusterUrl).search];
  return secrets.reduce<string>((rest, secret) => (secret ? rest.replaceAll(secret, "<redacted>") : rest), text);
}
