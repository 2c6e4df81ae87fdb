/** The first lines of `mpreg plan` for a site's owner: what is served, what it survives and what it costs. */
import type { Declaration, DeclaredService } from "../../../../hub-core/services/declaration/declaration.ts";
import { type DeployableSites, publicHosts } from "../../../deploy/deployable-sites.ts";
import type { Plan } from "../../../deploy/plan.ts";
import { firstOf, wrapped } from "../../table.ts";
import { deliveryPrices, monthlyPrice } from "./bill-table.ts";
import type { Survives } from "./survives.ts";

const MOST_LISTED = 5;

/** The JSON of a plan does not have these lists. */
const listed = (all: readonly string[]): string[] => firstOf(all, MOST_LISTED, "");

export function summaryLines(sites: DeployableSites, plan: Plan, survives: Survives): string[] {
  const served = sites.declarations.flatMap(servedBy);
  const bills = Object.entries(plan.bills);
  const own = bills.filter(([profile]) => profile === plan.profile);
  const sections = {
    Serves: served.length === 0 ? ["no site yet"] : listed(served.map(servedLine)),
    Survives: [
      ...listed(served.map(({ service }) => `${service.name}: ${lossOfCluster(service)}`)),
      `MPREG itself: ${lossOfRegion(survives)}`,
    ],
    Costs: [
      ...(own.length > 0 ? own : bills).map(
        ([profile, bill]) => `${monthlyPrice(bill, plan)}, with the profile ${profile}`,
      ),
      ...deliveryPrices(plan),
    ],
  };
  return [
    ...Object.entries(sections).flatMap(([title, lines]) => [
      `${title}:`,
      ...lines.map((line) => wrapped(`  ${line}`, "    ")),
    ]),
    ...[...survives.warnings, ...sites.warnings].map((warning) => wrapped(`warning: ${warning}`, "  ")),
    "",
  ];
}

interface Served {
  readonly service: DeclaredService;
  readonly addresses: readonly string[];
}

function servedBy({ sites, services }: Declaration): Served[] {
  const routes = sites.flatMap(({ hosts, service, paths }) =>
    [{ prefix: "", service }, ...paths].map((path) => ({ ...path, hosts })),
  );
  const byService = Map.groupBy(routes, ({ service }) => service);
  return services.flatMap((service) => {
    const addresses = byService
      .get(service.name)
      ?.flatMap(({ hosts, prefix }) => publicHosts(hosts).map((host) => host + prefix));
    return addresses ? [{ service, addresses }] : [];
  });
}

function servedLine({ service: { name, clusters }, addresses }: Served): string {
  const names = clusters.map(({ id, place }) => (place ? `${id} (${place})` : id));
  return `${listed(addresses).join(", ")}: ${name}, from ${listed(names).join(", ") || "the clusters that agents register"}`;
}

function lossOfCluster({ clusters, failover, automatic_failover }: DeclaredService): string {
  if (clusters.length === 0) return "depends on the clusters that agents register";
  if (clusters.length === 1) return `not the loss of ${clusters[0]?.id}, its only declared cluster`;
  if (new Set(clusters.flatMap(({ endpoints }) => endpoints.map(({ url }) => url))).size === 1)
    return "not the loss of the one address that all its clusters have";
  if (failover !== "single_active")
    return `the loss of any one of its ${clusters.length} clusters, if the rest can carry the load`;
  return `the loss of the active cluster, ${automatic_failover === false ? "once you run mpreg promote" : "after a pause for the promotion"}`;
}

function lossOfRegion({ survives }: Survives): string {
  const spread = (survives ?? []).filter(({ regions_at_risk }) => regions_at_risk !== null);
  if (spread.length === 0) return "not the loss of its only region";
  const atRisk = new Set(spread.flatMap(({ regions_at_risk }) => regions_at_risk ?? []));
  return atRisk.size === 0
    ? "the loss of any one region"
    : `not the loss of ${[...atRisk].join(" or ")}, which stops changes`;
}
