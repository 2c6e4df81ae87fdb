/** The phrases that warnings, weak spots and notifications share. */
import type { ClusterId } from "../../base/types.ts";

export function percent(part: number): string {
  return `${Number((100 * part).toFixed(part < 0.1 ? 2 : 0))} %`;
}

export function overloadText(clusterId: ClusterId, load: number): string {
  // An overload must not read as 100 %.
  return `${clusterId} would be at ${percent(Math.max(1.01, load))}`;
}
