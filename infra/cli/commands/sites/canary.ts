/** `mpreg canary`: moves a service's clients to a new version, and shows how that version compares with the old one. */
import type { Command } from "commander";
import type { Canary } from "../../../../client/sites.ts";
import { hasVersion } from "../../../../hub-core/base/input/version-range.ts";
import { DEFAULT_NAMESPACE } from "../../../../hub-core/base/types.ts";
import { call, callOk, isTransient, type Target } from "../../../base/api.ts";
import { EXIT, usageError } from "../../../base/errors.ts";
import { type Consent, guard } from "../../guard.ts";
import { namespaceFilter, namespaceOption } from "../../namespace-option.ts";
import { print } from "../../output.ts";
import { DAY_MS, durationMs, spoken } from "../../parse-time.ts";
import { table, wrapped } from "../../table.ts";
import { resolveTarget, type TargetOptions, withTarget } from "../../target.ts";
import { visibleLine } from "../../visible.ts";
import { mustRead, orUnknown } from "../look-up.ts";
import { awaitSpread } from "../spread.ts";

interface CanaryOptions extends TargetOptions, Consent {
  readonly namespace?: string;
}

interface StartOptions extends CanaryOptions {
  readonly to: string;
  readonly steps?: string;
  readonly every?: string;
  readonly minRequests?: string;
  readonly slow?: string;
}

const OVERVIEW_TIMEOUT_MS = 5_000;
const WEEK_MS = 7 * 86_400_000;

export function canaryCommand(canary: Command): Command {
  withTarget(canary.command("start").addOption(namespaceOption()))
    .description(
      "Let the hubs raise a version's share of the clients step by step, without keeping this command running.",
    )
    .argument("<service>", "name of the service")
    .requiredOption("--to <version>", "the new version, or a range such as ^2.5")
    .option("--steps <percentages>", "the shares of the clients (default: 5,25,50,100)")
    .option("--every <time>", "the shortest duration of a step (default: 5m)")
    .option("--min-requests <number>", "the requests that each version needs in each step (default: 100)")
    .option(
      "--slow <time>",
      "a response that takes longer than this counts as slow (default: twice the old version's p90, plus 250ms)",
    )
    .action(start);
  withTarget(canary.command("status", { isDefault: true }).addOption(namespaceFilter()))
    .description("Show each canary's share, its figures, and why it waits or was stopped.")
    .argument("[service]", "name of the service (default: all)")
    .action(status);
  withTarget(canary.command("stop").addOption(namespaceOption()))
    .description("Move all clients off the new version, even without a quorum.")
    .argument("<service>", "name of the service")
    .option("--to <version>", "the version to stop, if it gets its clients from routing.splits instead of a canary")
    .action(stop);
  withTarget(canary.command("clear").addOption(namespaceOption()))
    .description("Remove a canary that has ended, so that every version gets clients again.")
    .argument("<service>", "name of the service")
    .action(clear);
  return canary;
}

/** Returns one paragraph for an overview, or none. An edge that refuses to list canaries, or is too slow, adds none. */
export async function canaryLines(target: Target): Promise<string[]> {
  const asked = call(target, ({ api }) => api.canaries.$get({ query: {} }), { timeoutMs: OVERVIEW_TIMEOUT_MS });
  const listed = await asked.catch((error: unknown) => {
    if (isTransient(error)) return null;
    throw error;
  });
  const lines = listed?.ok ? listed.body.canaries.map(headline) : [];
  return lines.length > 0 ? [["canaries", ...lines].join("\n")] : [];
}

async function start(service: string, options: StartOptions): Promise<void> {
  const { namespace, to, steps, every, minRequests, slow } = options;
  const json = {
    namespace,
    version: to,
    ...(steps !== undefined && { steps: parseSteps(steps) }),
    ...(every !== undefined && { every_ms: durationMs(every, "--every", { leastMs: 1_000, mostMs: WEEK_MS }) }),
    ...(minRequests !== undefined && { min_requests: parseCount(minRequests) }),
    ...(slow !== undefined && {
      slow_ms: durationMs(slow, "--slow", { leastMs: 1, mostMs: DAY_MS }),
    }),
  };
  const started = await callOk(await resolveTarget(options, "operator"), ({ api }) =>
    api.canaries[":service"].start.$post({ header: {}, param: { service }, json }),
  );
  print(options.json, started, () => [`Started. ${planOf(started)}`, headline(started)].join("\n"));
}

async function status(service: string | undefined, options: CanaryOptions): Promise<void> {
  const query = { namespace: options.namespace, service };
  const listed = await callOk(await resolveTarget(options, "viewer"), ({ api }) => api.canaries.$get({ query }));
  const none = `no canary: start one with mpreg canary start ${service ?? "SERVICE"} --to VERSION`;
  print(options.json, listed, () => listed.canaries.map(details).join("\n\n") || none);
}

async function stop(service: string, options: CanaryOptions & { readonly to?: string }): Promise<void> {
  const json = { namespace: options.namespace, version: options.to };
  const target = await resolveTarget(options, "operator");
  const stopped = await callOk(target, ({ api }) =>
    api.canaries[":service"].stop.$post({ header: {}, param: { service }, json }),
  );
  if (stopped.stop_effect === "no_clients") await awaitSpread(target);
  print(options.json, stopped, () => details(stopped));
  if (stopped.stop_effect === "unmatched") process.exitCode = EXIT.failed;
}

async function clear(service: string, options: CanaryOptions): Promise<void> {
  const query = { namespace: options.namespace };
  const target = await resolveTarget(options, "operator");
  const losses = await orUnknown(returningVersions(target, options.namespace ?? DEFAULT_NAMESPACE, service));
  await guard(losses, options, "Update or remove those clusters first");
  const cleared = await callOk(target, ({ api }) =>
    api.canaries[":service"].$delete({ header: {}, param: { service }, query }),
  );
  print(options.json, cleared, () => headline(cleared));
}

/** Lists the clusters from which only the ended canary keeps clients away. */
async function returningVersions(target: Target, namespace: string, service: string): Promise<string[]> {
  const [listed, page] = await Promise.all([
    mustRead(target, ({ api }) => api.canaries.$get({ query: { namespace, service } })),
    mustRead(target, ({ api }) => api.clusters.$get({ query: { namespace, service, limit: "1000" } })),
  ]);
  const [canary] = listed.canaries;
  if (canary?.state !== "stopped" && canary?.state !== "promoted") return [];
  return page.clusters.flatMap(({ cluster_id, state, services }) => {
    if (state !== "passing" && state !== "warning") return [];
    const version = services.find(({ name }) => name === service)?.version ?? null;
    const isBarred = canary.barred_versions.some((each) => hasVersion(each, version));
    const isStopped = isBarred || (canary.state === "stopped" && hasVersion(canary.version, version));
    if (!isStopped && (canary.state === "stopped" || hasVersion(canary.version, version))) return [];
    const verdict = isStopped ? "which a canary has stopped" : `instead of the promoted ${canary.version}`;
    return `${cluster_id} would get clients of ${service} with ${version === null ? "no version" : `version ${version}`}, ${verdict}`;
  });
}

/** Accepts `5,25,100`, `5% 25% 100%` and `0,5; 10; 100`. A comma is a decimal mark only next to semicolons. */
export function parseSteps(text: string): number[] {
  const plain = (text.includes(";") ? text.replaceAll(",", ".") : text).replaceAll("%", " ");
  const parts = plain.split(/[\s,;]+/).filter((part) => part !== "");
  if (parts.some((part) => !/^\d*\.?\d+$/.test(part)))
    throw usageError(`--steps ${text}: rising percentages that end with 100, as in 5,25,50,100`);
  return parts.map(Number);
}

function parseCount(text: string): number {
  if (!/^[1-9]\d*$/.test(text.trim())) throw usageError(`--min-requests ${text}: a whole number, as in 1000`);
  return Number(text);
}

function headline({ namespace, summary }: Canary): string {
  return wrapped(visibleLine(namespace === "default" ? summary : `${namespace}: ${summary}`), "  ");
}

function planOf({ steps, every_ms }: Canary): string {
  return `The steps are ${steps.join(", ")} %, and each lasts at least ${spoken(every_ms)}.`;
}

/** The arguments that name the canary in a command. */
function named({ service, namespace }: Canary): string {
  return namespace === DEFAULT_NAMESPACE ? service : `${service} --namespace ${namespace}`;
}

function adviseOnStop(canary: Canary): string {
  const { stop_effect } = canary;
  const until = `until you start a canary again, or run mpreg canary clear ${named(canary)}.`;
  if (stop_effect === "no_clients")
    return `It gets no clients ${until}\nThe exception is a request that no other cluster fits, for example by its tag or region.`;
  const other = ` To stop another version, run mpreg canary stop ${named(canary)} --to VERSION.`;
  return `The stop is recorded, and lasts ${until}${stop_effect === "unmatched" ? other : ""}`;
}

function details(canary: Canary): string {
  const { version, compared } = canary;
  const figures = table(
    [
      { title: "version", value: ({ name }) => name },
      { title: "requests", value: ({ requests }) => requests, align: "right" },
      { title: "failed", value: ({ failed }) => failed, align: "right" },
      { title: "slow", value: ({ slow }) => slow, align: "right" },
    ],
    [
      { ...compared.new, name: version },
      { ...compared.old, name: "old" },
    ],
  );
  const advice = {
    running: canary.next_step_at
      ? `${planOf(canary)} This one ends at ${canary.next_step_at} or later.`
      : planOf(canary),
    promoted: `The canary ends when every cluster has this version. To return to the old one, run mpreg canary stop ${named(canary)}.`,
    stopped: adviseOnStop(canary),
    cleared: "",
  }[canary.state];
  return [headline(canary), wrapped(advice, "  "), ...(compared.new.requests > 0 ? ["", figures] : [])].join("\n");
}
