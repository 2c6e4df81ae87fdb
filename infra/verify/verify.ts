/** Runs the checks against a federation and builds the report. */
import { callOk } from "../cli/api.ts";
import { usageError } from "../cli/errors.ts";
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

const WORST_FIRST = ["failed", "warning", "ok", "skipped"] as const;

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
  const { federation, version, role } = await callOk(edges[0], ({ api }) => api.session.$get());
  if (role !== "admin")
    throw usageError(
      `the token has the role ${role}, but the checks need admin: create one with npx --no-install mpreg token --role admin`,
    );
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
  return {
    federation,
    version,
    edges: edges.map(({ url }) => url),
    started_at: startedAt.toISOString(),
    took_ms: Date.now() - startedAt.getTime(),
    passed: checks.every(({ status }) => status !== "failed"),
    checks,
  };
}

async function runCheck(name: CheckResult["check"], session: Session): Promise<CheckResult> {
  const check = name === "cleanup" ? cleanup : CHECKS[name];
  const { signal } = session.options;
  const startedAt = Date.now();
  const isAborted = (): boolean => signal.aborted && check !== cleanup;
  const found = isAborted() ? [] : await check.run(session).catch((error: unknown) => [failed(messageOf(error))]);
  const unfinished = failed(`not finished: ${messageOf(signal.reason)}`, `Run it alone with --only ${name}`);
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
