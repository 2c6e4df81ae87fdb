/** `mpreg services`: what the clusters offer. */
import type { Command } from "commander";
import type { Cluster, ServiceDetail, ServicePage } from "../../../../client/answers.ts";
import { allClusters, allServices, recordOf, warnIfPartial } from "../../catalog.ts";
import { print } from "../../output.ts";
import { type Column, longTable, namespaceColumn, percent, table } from "../../table.ts";
import { resolveTarget, type TargetOptions, withTarget } from "../../target.ts";
import { activeParagraph, activeServices } from "../active-clusters.ts";
import { promoteCommand } from "./promote.ts";

type Usage = Pick<Service, "capacity" | "load">;
type Service = ServicePage["services"][number];
type Totals = Omit<ServiceDetail["by_region"][number], "region">;
/** A service at one cluster. */
type Offer = Omit<Cluster["services"][number], "name">;
type NamedOffer = Pick<Cluster["services"][number], "name" | "healthy"> & Pick<Cluster, "namespace">;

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
  return services;
}

async function list(options: TargetOptions): Promise<void> {
  const target = await resolveTarget(options, "viewer");
  const services = await allServices(target);
  const active = options.json ? [] : await activeServices(target);
  // The list of services has no namespaces, so they come from the clusters.
  const clusters = options.json || services.length === 0 ? [] : await allClusters(target).catch(() => []);
  const offers = clusters.flatMap(({ namespace, services }) => services.map((offer) => ({ ...offer, namespace })));
  print(options.json, { services }, () =>
    [services.length === 0 ? "no services" : serviceTable(services, offers), ...activeParagraph(active)].join("\n\n"),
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
        service.offered_by.map((offer) => ({ ...offer, name: service.name })),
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

function serviceTable(services: readonly Service[], offers: readonly NamedOffer[]): string {
  const byName = Map.groupBy(offers, ({ name }) => name);
  const namespaces = namespaceColumn(offers).map(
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
function namespacesOf(offers: readonly NamedOffer[]): string | undefined {
  const groups = [...Map.groupBy(offers, ({ namespace }) => namespace)];
  if (groups.length <= 1) return groups[0]?.[0];
  return groups
    .map(([namespace, own]) => `${namespace} ${own.filter(({ healthy }) => healthy).length}/${own.length}`)
    .sort()
    .join(", ");
}
