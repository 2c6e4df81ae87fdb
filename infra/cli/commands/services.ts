/** `mpreg services`: what the clusters offer. */
import type { Command } from "commander";
import { allPages } from "../api.ts";
import { recordOf } from "../catalog.ts";
import { print, terminalWidth } from "../output.ts";
import { type Column, percent, table } from "../table.ts";
import { resolveTarget, type TargetOptions, withTarget } from "../target.ts";

interface Usage {
  readonly capacity: number | null;
  readonly load: number;
}

/** A service at one cluster. */
export interface Offer extends Usage {
  readonly version: string | null;
  readonly tags: readonly string[];
  readonly healthy: boolean;
}

interface Totals extends Usage {
  readonly clusters: number;
  readonly healthy: number;
}

interface Service extends Totals {
  readonly name: string;
  readonly regions: readonly string[];
}

interface ServiceDetail extends Service {
  readonly by_region: readonly (Totals & { readonly region: string })[];
  readonly offered_by: readonly (Offer & Readonly<Record<"cluster_id" | "region" | "state", string>>)[];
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
  return services;
}

async function list(options: TargetOptions): Promise<void> {
  const services = await allPages<Service>(await resolveTarget(options, "viewer"), "/api/services", "services");
  print(options.json, { services }, () => (services.length === 0 ? "no services" : serviceTable(services)));
}

async function show(name: string, options: TargetOptions): Promise<void> {
  const target = await resolveTarget(options, "viewer");
  const service = await recordOf<ServiceDetail>(target, "service", name, options.stateDir);
  print(options.json, service, () =>
    [
      serviceTable([service]),
      table([{ title: "region", value: (one) => one.region }, ...TOTAL_COLUMNS], service.by_region, terminalWidth()),
      table(
        [
          { title: "cluster", value: (one) => one.cluster_id },
          { title: "region", value: (one) => one.region },
          { title: "state", value: (one) => one.state },
          ...OFFER_COLUMNS,
        ],
        service.offered_by,
        terminalWidth(),
      ),
    ].join("\n\n"),
  );
}

function serviceTable(services: readonly Service[]): string {
  return table(
    [
      { title: "service", value: (one) => one.name },
      ...TOTAL_COLUMNS,
      { title: "regions", value: (one) => one.regions.join(",") },
    ],
    services,
    terminalWidth(),
  );
}
