/** Judges every hub's final answers about one cluster id, and names what is wrong with them. */
import type { Call, Clocks, Shown, View } from "./history.ts";
import { type Possibility, possibilities } from "./model.ts";

export const KINDS = [
  "refused change applied",
  "new cluster denied",
  "metadata erased",
  "old address back",
  "drain lost",
  "undrain lost",
  "window lost",
  "ended window back",
  "changed by another namespace",
  "loser not told",
  "back after removal",
  "lost cluster",
  "identity changed",
  "hubs disagree",
  "route does not follow",
] as const;
export type Kind = (typeof KINDS)[number];

/** For this long after a registration, its edge must not deny the cluster. */
const NEW_FOR_MS = 10_000;

export function check(calls: readonly Call[], views: readonly View[], clocks: Clocks): Kind[] {
  const wrong = new Set<Kind>();
  const clusters = [...new Map(views.map(({ cluster }) => [JSON.stringify(cluster), cluster])).values()];
  for (const namespace of new Set([...calls, ...clusters].flatMap((each) => each?.namespace ?? []))) {
    const own = calls.filter((call) => call.namespace === namespace);
    const foreign = calls.filter((call) => call.namespace !== namespace && call.outcome !== "refused");
    const possible = possibilities(own, clocks);
    for (const cluster of clusters) {
      const kinds =
        cluster?.namespace === namespace
          ? differences(cluster, possible)
          : absence(cluster !== null, own, foreign, possible, clocks);
      for (const kind of kinds) wrong.add(kind);
      if (kinds.length > 0 && followsRefusal(cluster?.namespace === namespace ? cluster : null, own, clocks))
        wrong.add("refused change applied");
      const isExplained = kinds.length === 0 || kinds.includes("loser not told");
      if (!isExplained && foreign.length > 0) wrong.add("changed by another namespace");
    }
    if (own.some((call) => changesIdentity(call, own))) wrong.add("identity changed");
    if (own.some((call) => deniesNewCluster(call, own))) wrong.add("new cluster denied");
  }
  if (new Set(clusters.map((each) => JSON.stringify(each && { ...each, metadata: null }))).size > 1)
    wrong.add("hubs disagree");
  for (const { cluster, routed, isServiceOut } of views) {
    const due = cluster && !cluster.draining && !cluster.isInWindow ? cluster.address : "";
    // The last resort is not demanded, because a window that has passed through an older hub is absolute.
    const isLastResort = isServiceOut && cluster?.draining === false && routed.join() === cluster.address;
    if (routed.join() !== due && !isLastResort) wrong.add("route does not follow");
  }
  return KINDS.filter((kind) => wrong.has(kind));
}

/** Returns how the cluster differs from the most similar state that is possible. */
function differences(cluster: Shown, possible: readonly Possibility[]): Kind[] {
  const all = possible.flatMap(({ definition, draining, window }): Kind[][] => {
    if (!definition) return [];
    const kinds: Kind[] = [];
    if (cluster.address !== definition.address) kinds.push("old address back");
    else if (cluster.metadata !== undefined && cluster.metadata !== definition.metadata) kinds.push("metadata erased");
    if (cluster.draining !== draining) kinds.push(draining ? "drain lost" : "undrain lost");
    if (cluster.window !== window) kinds.push(window === null ? "ended window back" : "window lost");
    return [kinds];
  });
  return all.sort((a, b) => a.length - b.length)[0] ?? ["back after removal"];
}

/** True if the cluster's state would be right, had one of the refused requests been accepted. */
function followsRefusal(cluster: Shown | null, own: readonly Call[], clocks: Clocks): boolean {
  return own.some((call, index) => {
    if (call.outcome !== "refused") return false;
    const possible = possibilities(own.with(index, { ...call, outcome: "unknown" }), clocks);
    return cluster ? differences(cluster, possible).length === 0 : possible.some(({ definition }) => !definition);
  });
}

/** True if an edge has denied a cluster that it had just registered, and that no request can have removed since. */
function deniesNewCluster(call: Call, own: readonly Call[]): boolean {
  if (call.code !== "cluster_unknown" || call.edge === undefined) return false;
  return own.some(({ edge, registration, start, end }) => {
    if (registration === undefined || edge !== call.edge || call.start < end || call.start > end + NEW_FOR_MS)
      return false;
    const mayFollow = (other: Call): boolean => other.outcome === "unknown" || other.end >= start;
    return !own.some((other) => mayHaveRemoved(other) && other.start <= call.end && mayFollow(other));
  });
}

/** Judges that a namespace does not have the id. `isTaken` says that another namespace has it. */
function absence(
  isTaken: boolean,
  own: readonly Call[],
  foreign: readonly Call[],
  possible: readonly Possibility[],
  { agreedAt }: Clocks,
): Kind[] {
  if (possible.some(({ definition }) => definition === null)) return [];
  const rivalSince = Math.min(...foreign.filter(({ kind }) => kind === "register").map(({ start }) => start));
  const knownAt = Math.max(...agreedAt.filter((time) => time <= rivalSince));
  const wasKnown = own.some(({ registration, end }) => registration !== undefined && end < knownAt);
  const isEstablished = wasKnown && !own.some(mayHaveRemoved);
  if (rivalSince === Number.POSITIVE_INFINITY || isEstablished) return ["lost cluster"];
  if (own.some(({ code }) => code === "id_taken")) return [];
  return [isTaken ? "loser not told" : "lost cluster"];
}

/** A repeated registration gets a new number only after a removal. */
function changesIdentity({ instance, registration, end }: Call, own: readonly Call[]): boolean {
  if (instance === undefined || registration === undefined || registration === instance) return false;
  return !own.some((call) => (mayHaveRemoved(call) || call.code === "id_taken") && call.start <= end);
}

/** The loss of a registration with a disk has the effect of a removal. */
function mayHaveRemoved({ kind, outcome, mayBeLost = false }: Call): boolean {
  return kind === "register" ? mayBeLost : kind === "remove" && outcome !== "refused";
}
