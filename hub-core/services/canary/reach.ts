/** Decides which visits with a filter a canary compares (CANARY-3). */
import type { Arm } from "../../base/config/hub-config.ts";
import { isOn } from "../../catalog/routing/index.ts";
import type { Server } from "../serving/serving.ts";

/** Whether a request that may use these clusters could have been sent to either version. */
export function reachesBoth(arms: readonly Arm[], servers: readonly Server[]): boolean {
  // An ejection is a result of the requests that are to be compared.
  const open = servers.filter(({ isEligible, isEjected }) => isEligible || isEjected);
  return [0, null].every((arm) => open.some(({ offered }) => isOn({ arms, arm }, offered)));
}
