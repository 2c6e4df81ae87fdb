/** The operator's sites file and its edits. Every name begins with its application, so a rename hides nothing from the checks. */

import { cluster, declaration, service } from "../../../hub-core/apply/sites.test-helper.ts";
import type { Random } from "../../../hub-core/base/random.ts";
import type {
  Declaration,
  DeclaredCluster,
  DeclaredService,
} from "../../../hub-core/services/declaration/declaration.ts";

/** `db` and `queue` have one active cluster. Agents register the clusters of `queue`. `web` has versions. */
export type Application = "db" | "queue" | "web";
/** A physical server, such as `db-2`. Only an endpoint identifies it, because the ids of clusters change. */
export type Server = string;

export const NAMESPACE = "default";
export const SERVERS = {
  db: ["db-1", "db-2", "db-3"],
  queue: ["queue-1", "queue-2"],
  web: ["web-1", "web-2", "web-3"],
} as const;

const PROMOTION = { type: "webhook", url: "https://promote.example", secret: "a".repeat(32) } as const;

export function applicationOf(name: string): Application {
  return name.split(/[-.]/)[0] as Application;
}

export function serverAt(url: string): Server {
  return url.slice("https://".length, url.indexOf("."));
}

export function serverOf({ endpoints }: Pick<DeclaredCluster, "endpoints">): Server {
  return serverAt(endpoints[0]?.url ?? "");
}

export function serviceIn({ services }: Declaration, application: Application): DeclaredService {
  return services.find(({ name }) => applicationOf(name) === application) as DeclaredService;
}

export function versionsIn(file: Declaration): string[] {
  return serviceIn(file, "web").clusters.map(({ version }) => version as string);
}

export function firstFile(regions: readonly string[]): Declaration {
  const placed = (servers: readonly Server[], more: Partial<DeclaredCluster> = {}): DeclaredCluster[] =>
    servers.map((server, i) => cluster(server, regions[i % regions.length] as string, more));
  const check = { path: "/health" };
  return declaration([
    service("db", placed(SERVERS.db), { failover: "single_active", promotion: PROMOTION, check }),
    service("queue", [], { failover: "single_active", promotion: PROMOTION }),
    service("web", placed(SERVERS.web, { version: "1.0.0" }), { check }),
  ]);
}

export function withClusters(
  file: Declaration,
  application: Application,
  edit: (clusters: readonly DeclaredCluster[]) => readonly DeclaredCluster[],
): Declaration {
  const old = serviceIn(file, application);
  const services = file.services.map((each) => (each === old ? { ...old, clusters: edit(old.clusters) } : each));
  return { ...file, services };
}

export function withHosts(file: Declaration, application: Application, hosts: readonly string[]): Declaration {
  const sites = file.sites.map((site) =>
    applicationOf(site.service ?? "") === application ? { ...site, hosts } : site,
  );
  return { ...file, sites };
}

interface Editing {
  readonly application: "db" | "web";
  readonly random: Random;
  /** No earlier edit had this number. */
  readonly number: number;
  readonly first: Declaration;
}

type Edit = (file: Declaration, editing: Editing) => Declaration;

const renameService: Edit = (file, { application, random, number }) => {
  const old = serviceIn(file, application).name;
  // A name that was used before finds the decisions that the hubs have kept for it.
  const name = old !== application && random.below(2) === 0 ? application : `${application}-s${number}`;
  return {
    ...file,
    sites: file.sites.map((site) => (site.service === old ? { ...site, service: name } : site)),
    services: file.services.map((each) => (each.name === old ? { ...each, name } : each)),
  };
};

const renameClusters: Edit = (file, { application, random, number }) =>
  withClusters(file, application, (all) =>
    all.map((each) => (random.below(3) === 0 ? each : { ...each, id: `${serverOf(each)}-c${number}` })),
  );

/** None of these asks for another primary or version. The hubs may refuse an edit, or must make it harmless. */
export const EDITS: Readonly<Record<string, Edit>> = {
  "rename-service": renameService,
  "rename-clusters": renameClusters,
  "rename-both": (file, editing) => renameService(renameClusters(file, editing), editing),
  "mistype-host": (file, { application, number }) =>
    withHosts(file, application, [`${application}.typo${number}.test`]),
  "drop-failover": (file) => {
    const { failover, promotion, ...plain } = serviceIn(file, "db");
    return { ...file, services: file.services.map((each) => (each.name === plain.name ? plain : each)) };
  },
  reorder: (file, { random }) =>
    withClusters(file, "db", (all) => random.shuffle(all.map((each) => ({ ...each, priority: random.below(3) })))),
  "exchange-ids": (file, { application }) =>
    withClusters(file, application, (all) => all.map((each, i) => ({ ...each, id: all.at(i - 1)?.id ?? each.id }))),
  "remove-or-add-cluster": (file, { application, random, number, first }) =>
    withClusters(file, application, (all) => {
      const present = all.map(serverOf);
      const missing = serviceIn(first, application).clusters.find((each) => !present.includes(serverOf(each)));
      if (!missing) return all.toSpliced(random.below(all.length), 1);
      return [
        { ...(random.pick(all) as DeclaredCluster), id: `${missing.id}-c${number}`, endpoints: missing.endpoints },
        ...all,
      ];
    }),
};
