/** The check with which `mpreg deploy` and `mpreg rolling-update` begin. */
import type { Federation } from "../../hub-core/base/config/index.ts";
import { refuseOlderRelease } from "../base/older-release.ts";
import { changedDefaults } from "../deploy/changed-defaults.ts";
import { type Asking, type Deployed, deployedNow, lossesOf, lossRefusal } from "../deploy/changed-deployment.ts";
import { progress } from "./output.ts";

/** Throws if the running federation is too old for this build, or if the file would leave its data behind. */
export async function refuseUnsafeUpload(
  federation: Federation,
  asking: Asking,
  leaveBehind = false,
): Promise<Deployed> {
  const deployed = await deployedNow(federation, asking);
  refuseOlderRelease(deployed.versions);
  const losses = lossesOf(federation, deployed);
  if (losses.length > 0 && !leaveBehind) throw lossRefusal(losses, deployed);
  for (const loss of losses) progress(`left behind: ${loss}`);
  for (const change of changedDefaults(federation, deployed)) progress(`warning: ${change}`);
  return deployed;
}
