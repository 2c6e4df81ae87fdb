/** The names and phrases with which hubs, commands and the console speak of a service. */
import { DEFAULT_NAMESPACE } from "./types.ts";

export interface NamedService {
  readonly namespace: string;
  readonly service: string;
}

export function serviceName({ namespace, service }: NamedService): string {
  return namespace === DEFAULT_NAMESPACE ? service : `${namespace}/${service}`;
}

/** `filter` is such as `jurisdiction eu`, or empty for all clients. */
export function noClusterText(service: NamedService, filter = ""): string {
  return `${serviceName(service)}: no healthy cluster would be left${forVisitsWith(filter)}`;
}

export function forVisitsWith(filter = ""): string {
  return filter && ` for visits with ${filter}`;
}
