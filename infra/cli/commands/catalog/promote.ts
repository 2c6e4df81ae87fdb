/** `mpreg services promote`: chooses the active cluster of a service, and follows the change to its end. */
import { setTimeout as sleep } from "node:timers/promises";
import type { Command } from "commander";
import { APPLY_WITHIN_MS } from "../../../../client/timeouts.ts";
import type { DurationMs } from "../../../../hub-core/base/types.ts";
import type { ActiveService } from "../../../../hub-core/services/active/answers.ts";
import { readmissionText } from "../../../../hub-core/services/active/text.ts";
import { callOk, type Target } from "../../../base/api.ts";
import { EXIT } from "../../../base/errors.ts";
import { namespaceOption } from "../../namespace-option.ts";
import { print } from "../../output.ts";
import { resolveTarget, withTarget } from "../../target.ts";
import { guardChange, type PreviewOptions, printDryRun, withDryRun } from "../preview.ts";

interface PromoteOptions extends PreviewOptions {
  readonly namespace?: string;
  readonly force?: boolean;
  readonly skipPromotion?: boolean;
  readonly wait: boolean;
}

const POLL_MS: DurationMs = 200;
/** The time for which the change may be missing from the answers, because a hub has not learned of it yet. */
const LAG_MS: DurationMs = 2_000;

export function promoteCommand(promote: Command): Command {
  return withDryRun(withTarget(promote.addOption(namespaceOption())))
    .description("Make a cluster the active one of a single_active service, and wait until it gets the requests.")
    .argument("<service>", "name of the service")
    .argument("<cluster>", "id of the cluster")
    .option("--force", "go ahead even if the cluster is not healthy. A former primary is still refused")
    .option("--skip-promotion", "leave out the webhook or command, because you have prepared the cluster by hand")
    .option("--no-wait", "return once the change has begun")
    .action(run);
}

async function run(name: string, cluster: string, options: PromoteOptions): Promise<void> {
  const { namespace, force, skipPromotion: skip_promotion, wait } = options;
  const target = await resolveTarget(options, options.dryRun ? "viewer" : "operator");
  const supposed = { promote: { namespace, service: name, cluster_id: cluster }, services: [name] };
  if (options.dryRun) return printDryRun(target, supposed, options);
  await guardChange(target, supposed, options);
  const asked = { param: { name }, header: {}, json: { namespace, cluster_id: cluster, force, skip_promotion } };
  const begun = await callOk(target, ({ api }) => api.services[":name"].promote.$post(asked), {
    timeoutMs: APPLY_WITHIN_MS,
  });
  const show = (service: ActiveService): void => {
    if (!options.json) print(false, service, () => stateText(service, cluster));
  };
  const last = wait ? await followed(target, begun, show) : begun;
  if (wait && (last.change !== null || last.cluster_id !== cluster)) process.exitCode = EXIT.failed;
  print(options.json, last, () => [stateText(last, cluster), ...(last.change ? [] : readmissionText(last))].join("\n"));
}

/** Returns once the change has ended or failed. `show` gets each phase before that. */
async function followed(
  target: Target,
  begun: ActiveService,
  show: (service: ActiveService) => void,
): Promise<ActiveService> {
  const { namespace, service } = begun;
  let last = begun;
  let shown: string | null = null;
  for (let waitedMs = 0; last.change !== null && last.change.phase !== "retrying"; waitedMs += POLL_MS) {
    if (shown !== last.change.phase) show(last);
    shown = last.change.phase;
    await sleep(POLL_MS);
    const { services } = await callOk(target, ({ api }) =>
      api.active.$get({ query: { namespace, promotes: "false" } }),
    );
    const found = services.find((each) => each.service === service);
    if (!found) break;
    const mayLag = found.epoch <= begun.epoch && found.change?.started_at !== begun.change?.started_at;
    if (!mayLag || waitedMs >= LAG_MS) last = found;
  }
  return last;
}

function stateText({ service, cluster_id, epoch, change, refusal }: ActiveService, wanted: string): string {
  if (change === null) {
    const state = `${cluster_id} is the active cluster of ${service} (epoch ${epoch})`;
    if (refusal && cluster_id !== wanted)
      return `${refusal}, so nothing was changed. ${state}\nStart that agent, or prepare the cluster by hand and use --skip-promotion.`;
    return cluster_id === wanted ? state : `${wanted} stopped being healthy, or another change took over. ${state}`;
  }
  if (change.phase === "retrying")
    return [
      `the promotion of ${change.to} failed: ${change.error}`,
      `${service} gets no requests, and the hubs keep trying. Remove the cause, or promote another cluster.`,
      "If you have prepared the cluster by hand, repeat this command with --skip-promotion.",
    ].join("\n");
  if (change.phase === "promoting") return `promoting ${change.to}`;
  return cluster_id === null ? `changing to ${change.to}` : `${cluster_id} serves until its leases have ended`;
}
