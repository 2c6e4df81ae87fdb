/** Decides whether a node's proxy may connect to clusters with private addresses. */
import { isLoopback, type NodeFile } from "../../../hub-core/base/config/index.ts";

/**
 * Whether the proxy may connect to private addresses. Defaults to true only if the node both listens on and advertises
 * a loopback address.
 */
export function mayAskPrivately({ hub, listenHost, settings }: NodeFile): boolean {
  return settings.proxy.privateEndpoints ?? [listenHost, new URL(hub.address).hostname].every(isLoopback);
}
