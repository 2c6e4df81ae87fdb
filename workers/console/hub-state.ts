/** Whether a hub in this state has stopped, by a failure or by a shutdown. */
export function isGone(state: string | undefined): boolean {
  return state === "failed" || state === "left";
}

/** Returns the regions that have no running hub. A region whose hubs were all shut down on purpose does not count. */
export function downRegions(nodes: readonly { kind: string; region: string; state: string }[]): string[] {
  const hubs = nodes.filter(({ kind }) => kind === "hub");
  const failed = new Set(hubs.filter(({ state }) => state === "failed").map(({ region }) => region));
  return [...failed].filter((region) => hubs.every((hub) => hub.region !== region || isGone(hub.state))).sort();
}
