/** `mpreg services`: what the clusters offer. */
import type { Command } from "commander";
import type { Cluster, ServiceDetail, ServicePage } from "../../../../client/answers.ts";
import type { Target } from "../../../base/api.ts";
import { allClusters, allServices, recordOf, warnIfPartial } from "../../catalog.ts";
import { print } from "../../output.ts";
import { type Column, longTable, namespaceColumn, percent, table } from "../../table.ts";
import { resolveTarget, type TargetOptions, withTarget } from "../../target.ts";
import { activeParagraph, activeServices } from "../active-clusters.ts";
import { lookUp } from "../look-up.ts";
import { promoteCommand } from "./promote.ts";
import { readmitCommand } from "./readmit.ts";

type Usage = Pick<Service, "capacity" | "load">;
type Service = ServicePage["services"][number];
type Totals = Omit<ServiceDetail["by_region"][number], "region">;
/** A service at one cluster. */
type Offer = Omit<Cluster["services"][number], "name">;
/** Some clusters of a service in one namespace. */
interface Share extends Pick<Service, "name" | "clusters" | "healthy"> {
  readonly namespace: string;
}

const USAGE_COLUMNS: readonly Column<Usage>[] = [
  { title: "capacity", value: ({ capacity }) => capacity ?? "no limit", align: "right" },
  { title: "load", value: ({ load }) => percent(load), align: "right" },
];

const TOTAL_COLUMNS: readonly Column<Totals>[] = [
  { title: "healthy", value: ({ healthy, clusters }) => `${healthy}/${clusters}`, align: "right" },
  ...USAGE_COLUMNS,
];

export const OFFER_COLUMNS: readonly Column<Offer>[] = [
  { title: "healthy", value: ({ healthy }) => (healthy ? "yes" : "no") },
  { title: "version", value: ({ version }) => version },
  ...USAGE_COLUMNS,
  { title: "tags", value: ({ tags }) => tags.join(",") || null, spare: 1 },
];

export function servicesCommand(services: Command): Command {
  withTarget(services.command("list", { isDefault: true }))
    .description("List the services with their health, capacity and load.")
    .action(list);
  withTarget(services.command("show").description("Show one service by region and by cluster."))
    .argument("<service>", "name of the service")
    .action(show);
  promoteCommand(services.command("promote"));
  readmitCommand(services.command("readmit"));
  return services;
}

async function list(options: TargetOptions): Promise<void> {
  const target = await resolveTarget(options, "viewer");
  const services = await allServices(target);
  const active = options.json ? [] : await activeServices(target);
  const shares = options.json || services.length === 0 ? [] : await allShares(target);
  print(options.json, { services }, () =>
    [services.length === 0 ? "no services" : serviceTable(services, shares), ...activeParagraph(active)].join("\n\n"),
  );
}

async function show(typed: string, options: TargetOptions): Promise<void> {
  const target = await resolveTarget(options, "viewer");
  const service = await recordOf(
    target,
    "service",
    typed,
    options.stateDir,
    (name) => (edge) => edge.api.services[":name"].$get({ param: { name } }),
  );
  warnIfPartial([service]);
  const active = options.json ? [] : await activeServices(target);
  print(options.json, service, () =>
    [
      serviceTable(
        [service],
        service.offered_by.map(({ namespace, healthy }) => ({
          namespace,
          name: service.name,
          clusters: 1,
          healthy: Number(healthy),
        })),
      ),
      ...activeParagraph(active.filter((one) => one.service === service.name)),
      table([{ title: "region", value: (one) => one.region }, ...TOTAL_COLUMNS], service.by_region),
      longTable(
        [
          { title: "cluster", value: (one) => one.cluster_id },
          { title: "region", value: (one) => one.region },
          { title: "state", value: (one) => one.state },
          ...OFFER_COLUMNS,
          ...namespaceColumn(service.offered_by),
        ],
        service.offered_by,
      ),
    ].join("\n\n"),
  );
}

/** The list of services has no namespaces. Reading all clusters is slow, so it is done only if the totals do not suffice. */
async function allShares(target: Target): Promise<readonly Share[]> {
  const query = { totals: "services", limit: "1" } as const;
  const totals = (await lookUp(target, ({ api }) => api.clusters.$get({ query })))?.totals;
  if (totals && (!totals.has_namespaces || totals.services.length === totals.found_services)) return totals.services;
  const clusters = await allClusters(target).catch(() => []);
  return clusters.flatMap(({ namespace, state, vouched, services }) => {
    // A service keeps `healthy` while its cluster is critical or drained.
    const serves = vouched && (state === "passing" || state === "warning");
    return services.map(({ name, healthy }) => ({ namespace, name, clusters: 1, healthy: Number(serves && healthy) }));
  });
}

function serviceTable(services: readonly Service[], shares: readonly Share[]): string {
  const byName = Map.groupBy(shares, ({ name }) => name);
  const namespaces = namespaceColumn(shares).map(
    (column): Column<Service> => ({ ...column, value: ({ name }) => namespacesOf(byName.get(name) ?? []) }),
  );
  return longTable(
    [
      { title: "service", value: (one) => one.name },
      ...TOTAL_COLUMNS,
      { title: "regions", value: (one) => one.regions.join(",") },
      ...namespaces,
    ],
    services,
  );
}

/** Totals count all namespaces, so each of several gets its own count of healthy clusters. */
function namespacesOf(shares: readonly Share[]): string | undefined {
  const sum = (own: readonly Share[], field: "healthy" | "clusters"): number =>
    own.reduce((total, share) => total + share[field], 0);
  const groups = [...Map.groupBy(shares, ({ namespace }) => namespace)];
  if (groups.length <= 1) return groups[0]?.[0];
  return groups
    .map(([namespace, own]) => `${namespace} ${sum(own, "healthy")}/${sum(own, "clusters")}`)
    .sort()
    .join(", ");
}
