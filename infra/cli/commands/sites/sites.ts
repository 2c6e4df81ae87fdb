/** `mpreg sites` and `mpreg export`: show what is applied. */
import type { Command } from "commander";
import type { ListedAddress, ListedService, SiteList, SiteVersions } from "../../../../hub-core/apply/answers.ts";
import { writeSitesFile } from "../../../../hub-core/services/files/sites-export.ts";
import { callOk } from "../../../base/api.ts";
import { namespaceFilter, namespaceOption } from "../../namespace-option.ts";
import { nameOtherNamespaces } from "../../other-namespaces.ts";
import { print, progress } from "../../output.ts";
import { commandNamespace } from "../../project.ts";
import { type Column, firstOf, longTable, namespaceColumn, table, terminalWidth } from "../../table.ts";
import { resolveTarget, type TargetOptions, withTarget } from "../../target.ts";
import { activeParagraph } from "../active-clusters.ts";
import { incidentLines, openIncidents } from "../open-incidents.ts";

interface SitesOptions extends TargetOptions {
  readonly namespace?: string;
  readonly versions?: boolean;
}

const MOST_NAMED = 10;
const MOST_FAULTS = 20;

export function sitesCommand(command: Command): Command {
  command
    .addOption(
      namespaceFilter("only this namespace. Without it, --versions shows the folder's namespace, or else default"),
    )
    .option("--versions", "list the versions to which mpreg rollback can return");
  return withTarget(command).action(async (options: SitesOptions) => {
    const target = await resolveTarget(options, "viewer");
    if (options.versions) {
      const query = { namespace: options.namespace ?? (await commandNamespace()) };
      const versions = await callOk(target, ({ api }) => api.sites.versions.$get({ query }));
      if (versions.versions.length === 0) await nameOtherNamespaces(target, versions.namespace);
      return print(options.json, versions, () => versionsText(versions));
    }
    const list = await callOk(target, ({ api }) => api.sites.$get({ query: { namespace: options.namespace } }));
    const incidents = options.json ? [] : incidentLines(await openIncidents(target, options.namespace));
    print(options.json, list, () => listText(list, incidents));
  });
}

export function exportCommand(command: Command): Command {
  return withTarget(command.addOption(namespaceOption())).action(async (options: SitesOptions) => {
    const target = await resolveTarget(options, "viewer");
    const query = { namespace: options.namespace };
    const exported = await callOk(target, ({ api }) => api.sites.export.$get({ query }));
    const { version, declaration } = exported;
    if (version === 0) {
      progress(nothingApplied(declaration.namespace));
      await nameOtherNamespaces(target, declaration.namespace);
    }
    print(options.json, exported, () => writeSitesFile(declaration).slice(0, -1));
  });
}

const nothingApplied = (namespace: string): string => `nothing has been applied to the namespace ${namespace}`;

function listText({ sites, services }: SiteList, incidents: readonly string[]): string {
  if (sites.length + services.length === 0) return "no sites: declare them in a file, and run mpreg apply FILE";
  const width = terminalWidth();
  const namespace = namespaceColumn([...sites, ...services]);
  const hosts = sites.flatMap((site) => site.hosts.map((host) => ({ ...site, host })));
  const faults = services
    .flatMap(({ clusters }) => clusters)
    .flatMap(({ cluster_id, state, reason, healthy, failing_endpoints = [] }) =>
      healthy || failing_endpoints.length > 0
        ? failing_endpoints.map((one) => `${one.url} of ${cluster_id} fails: ${one.reason}`)
        : [`${cluster_id} is ${state}: ${reason}`],
    );
  return [
    longTable(
      [
        { title: "host", value: ({ host }) => host },
        ...namespace,
        { title: "state", value: ({ state, maintenance_since }) => (maintenance_since ? "maintenance" : state) },
        { title: "service", value: ({ service, redirect_to }) => service || `→ ${redirect_to}` },
        { title: "paths", value: ({ paths }) => paths.map((to) => `${to.prefix} → ${to.service}`).join(", ") || null },
      ] satisfies Column<(typeof hosts)[number]>[],
      hosts,
      width,
    ),
    longTable<ListedService>(
      [
        { title: "service", value: ({ name }) => name },
        ...namespace,
        { title: "state", value: ({ state }) => state },
        { title: "healthy", value: ({ healthy, clusters }) => `${healthy}/${clusters.length}`, align: "right" },
        { title: "affinity", value: ({ affinity }) => affinity, spare: 1 },
        {
          title: "clusters",
          value: ({ clusters }) =>
            firstOf(
              clusters.map((one) => one.cluster_id),
              MOST_NAMED,
            ).join(", ") || null,
        },
      ],
      services,
      width,
    ),
    ...activeParagraph(services.flatMap(({ active }) => active ?? [])),
    addressesText(
      sites.flatMap(({ outside = [] }) => outside),
      width,
    ),
    ...incidents,
    // An agent's cluster can offer several services, and is named once.
    firstOf([...new Set(faults)], MOST_FAULTS).join("\n"),
  ]
    .filter((part) => part !== "")
    .join("\n\n");
}

function addressesText(addresses: readonly ListedAddress[], width: number): string {
  const seenOf = ({ seen }: ListedAddress): string =>
    seen.map(({ region, detail }) => (detail ? `${region} (${detail})` : region)).join(", ");
  const columns: Column<ListedAddress>[] = [
    { title: "from outside", value: ({ url }) => url },
    { title: "address", value: ({ address }) => address },
    { title: "state", value: ({ state }) => state },
    { title: "seen from", value: seenOf },
  ];
  return addresses.length === 0 ? "" : table(columns, addresses, width);
}

function versionsText({ namespace, versions }: SiteVersions): string {
  if (versions.length === 0) return nothingApplied(namespace);
  return table(
    [
      { title: "version", value: ({ version }) => version, align: "right" },
      { title: "applied", value: ({ applied_at }) => applied_at },
      { title: "by", value: ({ applied_by }) => applied_by },
      { title: "sites", value: ({ sites }) => sites, align: "right" },
      { title: "services", value: ({ services }) => services, align: "right" },
      { title: "clusters", value: ({ clusters }) => clusters, align: "right" },
      { title: "rollback to", value: ({ restores }) => restores, align: "right" },
    ],
    versions,
  );
}
