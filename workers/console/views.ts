/** The table of views, with each one's path, title and keyboard shortcut. */
import type { ComponentType } from "preact";

export interface View {
  readonly path: string;
  readonly title: string;
  /** A one-line description, shown below the title. */
  readonly about: string;
  readonly key: string;
  readonly load: () => Promise<{ readonly default: ComponentType }>;
}

export const VIEWS: readonly View[] = [
  {
    path: "map",
    title: "Map",
    about: "Current state of hubs, links and clusters",
    key: "m",
    load: () => import("./views/map/index.tsx"),
  },
  {
    path: "routes",
    title: "Routes",
    about: "Where a client is sent, and why",
    key: "r",
    load: () => import("./views/routes/index.tsx"),
  },
  {
    path: "what-if",
    title: "What if",
    about: "Simulate a failure without changing the federation",
    key: "w",
    load: () => import("./views/what-if/index.tsx"),
  },
  {
    path: "membership",
    title: "Membership",
    about: "State and history of every hub, by group",
    key: "h",
    load: () => import("./views/membership/index.tsx"),
  },
  {
    path: "gossip",
    title: "Gossip",
    about: "How updates spread between hubs",
    key: "o",
    load: () => import("./views/gossip/index.tsx"),
  },
  {
    path: "consensus",
    title: "Consensus",
    about: "Leaders, quorums and proposals",
    key: "c",
    load: () => import("./views/consensus/index.tsx"),
  },
  {
    path: "state",
    title: "State",
    about: "Keys, values and conflicting writes",
    key: "s",
    load: () => import("./views/state/index.tsx"),
  },
  {
    path: "events",
    title: "Events",
    about: "Changes to hubs, clusters and global keys, and the audit log",
    key: "e",
    load: () => import("./views/events/index.tsx"),
  },
  {
    path: "metrics",
    title: "Metrics",
    about: "Traffic, latency and resource use of a region",
    key: "t",
    load: () => import("./views/metrics/index.tsx"),
  },
];

/** The empty path shows the first view. */
export function viewAt(path: string): View | undefined {
  return path === "" ? VIEWS[0] : VIEWS.find((view) => view.path === path);
}
