/** `mpreg services`: what the clusters offer. */
import type { Command } from "commander";
import type { Cluster, ServiceDetail, ServicePage } from "../../../../client/answers.ts";
import { allServices, recordOf, warnIfPartial } from "../../catalog.ts";
import { print } from "../../output.ts";
import { type Column, longTable, percent, table } from "../../table.ts";
import { resolveTarget, type TargetOptions, withTarget } from "../../target.ts";
import { activeParagraph, activeServices } from "../active-clusters.ts";
import { promoteCommand } from "./promote.ts";

type Usage = Pick<Service, "capacity" | "load">;
type Service = ServicePage["services"][number];
type Totals = Omit<ServiceDetail["by_region"][number], "region">;
/** A service at one cluster. */
type Offer = Omit<Cluster["services"][number], "name">;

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
  print(options.json, { services }, () =>
    [services.length === 0 ? "no services" : serviceTable(services), ...activeParagraph(active)].join("\n\n"),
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
      serviceTable([service]),
      ...activeParagraph(active.filter((one) => one.service === service.name)),
      table([{ title: "region", value: (one) => one.region }, ...TOTAL_COLUMNS], service.by_region),
      longTable(
        [
          { title: "cluster", value: (one) => one.cluster_id },
          { title: "region", value: (one) => one.region },
          { title: "state", value: (one) => one.state },
          ...OFFER_COLUMNS,
        ],
        service.offered_by,
      ),
    ].join("\n\n"),
  );
}

function serviceTable(services: readonly Service[]): string {
  return longTable(
    [
      { title: "service", value: (one) => one.name },
      ...TOTAL_COLUMNS,
      { title: "regions", value: (one) => one.regions.join(",") },
    ],
    services,
  );
}
