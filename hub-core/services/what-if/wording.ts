/** The phrases that warnings, weak spots and notifications share. */
import { type ClusterId, DEFAULT_NAMESPACE } from "../../base/types.ts";

export function serviceName({ namespace, service }: { readonly namespace: string; readonly service: string }): string {
  return namespace === DEFAULT_NAMESPACE ? service : `${namespace}/${service}`;
}

export function noClusterText(service: Parameters<typeof serviceName>[0]): string {
  return `${serviceName(service)}: no healthy cluster would be left`;
}

export function percent(part: number): string {
  return `${Number((100 * part).toFixed(part < 0.1 ? 2 : 0))} %`;
}

export function overloadText(clusterId: ClusterId, load: number): string {
  // An overload must not read as 100 %.
  return `${clusterId} would be at ${percent(Math.max(1.01, load))}`;
}
