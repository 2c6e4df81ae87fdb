/** The name and the address under which the agent's node appears. */
import { hostname, networkInterfaces } from "node:os";
import { isLoopback } from "../../../hub-core/base/config/index.ts";

export function defaultNodeName(): string {
  return hostname().toLowerCase();
}

/** The listener's address if others can reach it, and otherwise the machine's first IPv4 address. */
export function defaultNodeAddress(listenHost: string, edges: readonly string[]): string {
  if (!["0.0.0.0", "::", "::1"].includes(listenHost) && !isLoopback(listenHost)) return listenHost;
  const isOneMachine = edges.every((edge) => isLoopback(new URL(edge).hostname));
  const addresses = isOneMachine ? [] : Object.values(networkInterfaces()).flat();
  return addresses.find((each) => each?.family === "IPv4" && !each.internal)?.address ?? "127.0.0.1";
}
