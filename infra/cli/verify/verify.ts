/** Runs the checks against a federation and builds the report. */

import { problemIn } from "../../base/api.ts";
import { type Check, type Finding, failed, messageOf } from "./check.ts";
import { cluster, routing } from "./clusters.ts";
import { brokenEdges } from "./edges.ts";
import { chains, links, upgrades } from "./network.ts";
import { type AddressOptions, NewAddresses } from "./new-addresses.ts";
import { clock, hibernation, placement } from "./objects.ts";
import { networks } from "./private-networks.ts";
import { Session, type SessionOptions } from "./session.ts";
import { sites } from "./sites.ts";
import { tunnels } from "./tunnels.ts";
import { etags, writes } from "./writes.ts";

/** Later checks depend on what earlier ones test, so the first failure is the one to fix. */
const CHECKS = {
  links,
  placement,
  upgrades,
  chains,
  writes,
  etags,
  routing,
  cluster,
  sites,
  tunnels,
  networks,
  clock,
  hibernation,
};
export type CheckName = keyof typeof CHECKS;
export const CHECK_NAMES = Object.keys(CHECKS) as CheckName[];

const cleanup: Check = {
  expected: "no key, lease or cluster of this run remains",
  advice: "Remove the clusters whose names begin with mpreg-verify.",
  run: (session) => session.cleanUp(),
};

const WORST_FIRST = ["failed", "warning", "ok", "skipped"] as const;

/** The abort reason for Ctrl-C. Unlike the time limit, it does not indicate a fault of the federation. */
export const INTERRUPTED = new Error("interrupted");

export interface CheckResult {
  readonly check: "edges" | CheckName | "addresses" | "cleanup";
  readonly status: Finding["status"];
  readonly expected: string;
  readonly findings: readonly Finding[];
  readonly took_ms: number;
}

export interface VerifyReport {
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

export interface VerifyOptions extends AddressOptions {
  readonly only: readonly CheckName[];
  readonly onStart: (check: CheckResult["check"]) => void;
  readonly onResult: (result: CheckResult) => void;
}

export async function verify(options: VerifyOptions): Promise<VerifyReport> {
  const { edges, only, onStart, onResult } = options;
  const startedAt = new Date();
  const addresses = new NewAddresses(options, () => onStart("addresses"));
  const { federation, version, hubs, working, broken } = await addresses.contact();
  const session = new Session(
    { ...options, edges: working },
    hubs.filter(({ state }) => state !== "left"),
  );
  const all = { edges: brokenEdges(broken, (edge) => working.push(edge)), ...CHECKS, cleanup };
  const names = [
    ...(broken.length > 0 ? ["edges" as const] : []),
    ...CHECK_NAMES.filter((name) => only.includes(name)),
    "cleanup" as const,
  ];
  const checks: CheckResult[] = [];
  const add = (result: CheckResult): void => {
    checks.push(result);
    onResult(result);
  };
  for (const name of names) {
    if (name === "cleanup" && addresses.gavePages) add(await runCheck("addresses", addresses.check, session));
    onStart(name);
    const run = (): Promise<CheckResult> => runCheck(name, all[name], session);
    add(await (name === "cleanup" ? run() : addresses.repeating(session, run)));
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

async function runCheck(name: CheckResult["check"], check: Check, session: Session): Promise<CheckResult> {
  const { signal } = session.options;
  const startedAt = Date.now();
  const isAborted = (): boolean => signal.aborted && check !== cleanup;
  const found = isAborted()
    ? []
    : await check.run(session).catch((error: unknown) => [failed(messageOf(error), adviceFor(error))]);
  const reason = `not finished: ${messageOf(signal.reason)}`;
  const unfinished: Finding =
    signal.reason === INTERRUPTED
      ? { status: "skipped", found: reason }
      : failed(reason, name in CHECKS ? `Run it alone with --only ${name}` : undefined);
  const findings = (isAborted() ? [unfinished] : found).map((finding) => ({
    ...finding,
    found: withoutSecrets(finding.found, session.options),
    ...(["failed", "warning"].includes(finding.status) && { advice: finding.advice ?? check.advice }),
  }));
  const status = WORST_FIRST.find((status) => findings.some((finding) => finding.status === status)) ?? "skipped";
  return { check: name, status, expected: check.expected, findings, took_ms: Date.now() - startedAt };
}

/** A check's own advice would mislead if the federation is merely full. */
function adviceFor(error: unknown): string | undefined {
  return problemIn(error).status === 507 ? "Make room as the message says, and run the check again." : undefined;
}

/** Redacts secrets that an error message may quote, including the query of the cluster's URL. */
function withoutSecrets(text: string, { edges, clusterUrl }: SessionOptions): string {
  const secrets = [edges[0].token, clusterUrl && new URL(clusterUrl).search];
  return secrets.reduce<string>((rest, secret) => (secret ? rest.replaceAll(secret, "<redacted>") : rest), text);
}
