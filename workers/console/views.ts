/** The table of views, with each one's path, title and keyboard shortcut. */
import type { ComponentType } from "preact";

export interface View {
  readonly path: string;
  readonly title: string;
  /** A one-line description, shown below the title. */
  readonly about: string;
  readonly load: () => Promise<{ readonly default: ComponentType }>;
  /** For the view of one thing, the query parameter that names it. The name replaces the title. */
  readonly namedBy?: string;
}

export interface MenuView extends View {
  readonly key: string;
  /** True if the view is about MPREG's own protocols. The menu lists these under one heading. */
  readonly isInternal?: true;
}

export const VIEWS: readonly MenuView[] = [
  {
    path: "services",
    title: "Services",
    about: "The services and clusters that are running",
    key: "a",
    load: () => import("./views/services/index.tsx"),
  },
  {
    path: "map",
    title: "Map",
    about: "Current state of hubs, links and clusters",
    key: "m",
    load: () => import("./views/map/index.tsx"),
  },
  {
    path: "sites",
    title: "Sites",
    about: "Whether each site works, with its traffic and errors",
    key: "v",
    load: () => import("./views/sites/index.tsx"),
  },
  {
    path: "incidents",
    title: "Incidents",
    about: "What failed, who saw it, and what changed before",
    key: "i",
    load: () => import("./views/incidents/index.tsx"),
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
    path: "state",
    title: "State",
    about: "Keys, leases and conflicting writes",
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
    path: "membership",
    title: "Membership",
    about: "State and history of every hub, by group",
    key: "h",
    isInternal: true,
    load: () => import("./views/membership/index.tsx"),
  },
  {
    path: "gossip",
    title: "Gossip",
    about: "How updates spread between hubs",
    key: "o",
    isInternal: true,
    load: () => import("./views/gossip/index.tsx"),
  },
  {
    path: "consensus",
    title: "Consensus",
    about: "Leaders, quorums and proposals",
    key: "c",
    isInternal: true,
    load: () => import("./views/consensus/index.tsx"),
  },
  {
    path: "metrics",
    title: "Metrics",
    about: "Traffic, latency and resource use of a region",
    key: "t",
    isInternal: true,
    load: () => import("./views/metrics/index.tsx"),
  },
];

/** These are reached through links, and have no entry in the menu. */
const DETAILS: readonly View[] = [
  {
    path: "service",
    title: "Service",
    about: "The clusters, traffic and incidents of this service",
    namedBy: "name",
    load: () => import("./views/service/index.tsx"),
  },
  {
    path: "cluster",
    title: "Cluster",
    about: "The state, checks and history of this cluster",
    namedBy: "id",
    load: () => import("./views/cluster/index.tsx"),
  },
];

export function viewAt(path: string): View | undefined {
  return [...VIEWS, ...DETAILS].find((view) => view.path === path);
}
