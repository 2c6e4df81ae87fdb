/** `mpreg services readmit`: makes a former primary a standby again. */
import type { Command } from "commander";
import { APPLY_WITHIN_MS } from "../../../../client/timeouts.ts";
import { activeText } from "../../../../hub-core/services/active/text.ts";
import { callOk } from "../../../base/api.ts";
import { namespaceOption } from "../../namespace-option.ts";
import { print } from "../../output.ts";
import { resolveTarget, type TargetOptions, withTarget } from "../../target.ts";

interface ReadmitOptions extends TargetOptions {
  readonly namespace?: string;
}

export function readmitCommand(readmit: Command): Command {
  return withTarget(readmit.addOption(namespaceOption()))
    .description("Make a former primary a standby again, once it replicates from the new primary.")
    .argument("<service>", "name of the service")
    .argument("<cluster>", "id of the cluster")
    .action(run);
}

async function run(name: string, cluster: string, options: ReadmitOptions): Promise<void> {
  const target = await resolveTarget(options, "operator");
  const asked = { param: { name }, header: {}, json: { namespace: options.namespace, cluster_id: cluster } };
  const service = await callOk(target, ({ api }) => api.services[":name"].readmit.$post(asked), {
    timeoutMs: APPLY_WITHIN_MS,
  });
  print(options.json, service, () => `${cluster} is a standby of ${name}\n${activeText(service)}`);
}
