/** The part of `mpreg deploy` that concerns the gateway. It comes first, because the other scripts have a binding to it. */
import { PEER_KEY } from "../../../deploy/deployable.ts";
import { deployedGateway, type GatewayScript, prepareGateway, TUNNELS } from "../../../deploy/gateway-script.ts";
import { endingPreviousKeys } from "../../../deploy/previous-keys.ts";
import { secretValues } from "../../../deploy/secrets.ts";
import { uploadSize } from "../../../deploy/upload-size.ts";
import { DEPLOY, wrangler } from "../../../deploy/wrangler.ts";
import { endSteps, progress, step } from "../../output.ts";
import { requirePeerKey, type SiteDeployment, type SiteOptions } from "./deploy-sites.ts";

export interface GatewayStep {
  readonly script: GatewayScript;
  readonly isNew: boolean;
  readonly setsKey: boolean;
}

export type GatewayReport = { readonly script: string } & Pick<GatewayScript, "url" | "build">;

export async function gatewayDryRun({
  federation,
  tool,
}: SiteDeployment): Promise<{ script: string; upload: string } | null> {
  const script = await prepareGateway(federation, tool);
  return script && { script: script.name, upload: await uploadSize(script.tool, TUNNELS) };
}

/** Returns null if the gateway stays as it is. A deployment of some regions or of the sites only creates a missing one. */
export async function surveyGateway(
  { federation, tool }: SiteDeployment,
  { region, sitesOnly, renewSecrets = false }: SiteOptions,
  unattached: readonly string[],
): Promise<GatewayStep | null> {
  const script = await prepareGateway(federation, tool);
  if (script === null) return null;
  const deployed = await deployedGateway(script);
  const setsKey = renewSecrets || !deployed?.hasKey;
  // wrangler attaches a host after the upload, and may have failed in between.
  const isServing = deployed !== null && !unattached.includes(new URL(script.url).hostname);
  if (isServing && (region !== undefined || sitesOnly || (deployed.build === script.build && !setsKey))) return null;
  if (setsKey) requirePeerKey("the gateway");
  return { script, isNew: deployed === null, setsKey };
}

export function gatewayChange({ script, isNew }: GatewayStep): string {
  return `gateway ${script.name}: ${isNew ? `new, at ${script.url}` : "update, which closes all tunnels until their agents have connected again"}`;
}

export async function deployGateway({ script, setsKey }: GatewayStep): Promise<GatewayReport> {
  const { name, url, build, tool } = script;
  step(`${name}: deploying`);
  const keys = setsKey ? secretValues([PEER_KEY], process.env) : {};
  await wrangler(tool, TUNNELS, DEPLOY, await endingPreviousKeys(tool, TUNNELS, keys));
  endSteps();
  progress(`the gateway ${name} runs build ${build}`);
  return { script: name, url, build };
}
