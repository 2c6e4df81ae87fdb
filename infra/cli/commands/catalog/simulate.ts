/** `mpreg simulate`: predicts the effect of a failure, a drain or a new cluster. */
import type { Command } from "commander";
import { offeredService, SERVICE_FORM } from "../../../../lib/parse-service.ts";
import { call, callOk, problemError, problemIn, type Target } from "../../../base/api.ts";
import { usageError } from "../../../base/errors.ts";
import { namespaceOption } from "../../namespace-option.ts";
import { print, withProgress } from "../../output.ts";
import { knownName, separateNames, suggestion } from "../../parse-name.ts";
import { decimal } from "../../parse-number.ts";
import { resolveTarget, type TargetOptions, withTarget } from "../../target.ts";
import { consequencesText } from "../consequences-text.ts";
import { SIMULATING } from "../preview.ts";

interface SimulateOptions extends TargetOptions {
  readonly fail?: string[];
  readonly drain?: string[];
  readonly add?: string[];
  readonly demand?: string[];
  readonly namespace?: string;
}

export function simulateCommand(command: Command): Command {
  return withTarget(command)
    .option("--fail <id...>", "hubs, clusters or regions that fail", separateNames)
    .option("--drain <id...>", "hubs, clusters or regions that drain", separateNames)
    .option("--add <cluster...>", "new clusters, each as id:region:service@version:capacity", separateNames)
    .option("--demand <from:service:rps...>", "the traffic to assume (default: the current traffic)")
    .addOption(namespaceOption("the namespace of --add and --demand"))
    .action(run);
}

async function run(options: SimulateOptions): Promise<void> {
  const { fail = [], drain = [], add = [], demand, namespace } = options;
  if (fail.length + drain.length + add.length + (demand?.length ?? 0) === 0)
    throw usageError(
      "name a change to simulate: --fail eu-west, --drain my-cluster, --add new-1:eu-west:checkout:500, or --demand London:checkout:200",
    );
  const target = await resolveTarget(options, "viewer");
  const supposed = {
    add: add.map((text) => ({ ...addedOf(text), namespace })),
    ...(demand && { demand: demand.map((text) => ({ ...demandOf(text), namespace })) }),
  };
  const ask = (failing: string[], draining: string[]) =>
    withProgress(
      () => "simulating",
      call(
        target,
        ({ api }) => api.simulate.$post({ json: { fail: failing, drain: draining, ...supposed } }),
        SIMULATING,
      ),
    );
  let answer = await ask(fail, drain);
  if (!answer.ok && problemIn(problemError(answer)).code === "id_unknown") {
    const known = await namesAt(target);
    answer = await ask(fail.map(known), drain.map(known));
  }
  if (!answer.ok) throw problemError(answer);
  const consequences = answer.body;
  print(options.json, consequences, () => consequencesText(consequences));
}

/** Returns a function that resolves user input to a hub, cluster or region id. */
async function namesAt(target: Target): Promise<(typed: string) => string> {
  const { nodes } = await callOk(target, ({ api }) => api.topology.$get());
  const all = [...new Set(nodes.flatMap(({ id, region }) => [id, region]))];
  return (typed) => {
    const name = knownName(typed, all);
    if (name !== undefined) return name;
    throw usageError(`no hub, cluster or region is named ${typed}${suggestion(typed, all)}`);
  };
}

function addedOf(text: string) {
  const [, cluster_id, region, offered = ""] = /^([^:]+):([^:]+):(.+)$/.exec(text) ?? [];
  const service = offeredService(offered);
  if (cluster_id !== undefined && region !== undefined && service !== null)
    return { cluster_id: cluster_id.trim(), region: region.trim(), services: [service] };
  throw usageError(
    `--add ${text}: a cluster, its region and a service, as in new-1:eu-west:checkout:500. The service is ${SERVICE_FORM}`,
  );
}

function demandOf(text: string): { from: string; service: string; rps: number } {
  const [from = "", service = "", rps = "", ...rest] = text.split(":").map((part) => part.trim());
  if (from === "" || service === "" || rps === "" || rest.length > 0)
    throw usageError(`--demand ${text}: a place, a service and requests per second, as in London:checkout:200`);
  return { from, service, rps: decimal(rps, "--demand: the rate", { least: 0 }) };
}
