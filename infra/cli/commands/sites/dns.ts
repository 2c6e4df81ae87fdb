/** `mpreg dns`: shows the public records that the hubs keep, and lets a person take over. */
import type { Command } from "commander";
import { DEFAULT_NAMESPACE } from "../../../../hub-core/base/types.ts";
import { hostName } from "../../../../hub-core/services/declaration/hosts.ts";
import type { DnsAddress, DnsHost, ShownRecord } from "../../../../hub-core/sites/dns/answers.ts";
import { hostFacts, recordsText, UNSHARED } from "../../../../hub-core/sites/dns/text.ts";
import { callOk } from "../../../base/api.ts";
import { type Consent, guard } from "../../guard.ts";
import { namespaceFilter, namespaceOption } from "../../namespace-option.ts";
import { print, progress } from "../../output.ts";
import { type Column, table } from "../../table.ts";
import { resolveTarget, type TargetOptions, withTarget } from "../../target.ts";
import { visibleLine } from "../../visible.ts";
import { mustRead, orUnknown } from "../look-up.ts";

interface DnsOptions extends TargetOptions, Consent {
  readonly namespace?: string;
}

const SWITCHES = {
  pause: {
    description: "Stop changing records, so that you can edit them by hand.",
    result: "paused. It does not fail over until you run mpreg dns resume",
  },
  resume: {
    description: "Let the hubs change records again.",
    result: "resumed. The hubs replace any records that were edited by hand",
  },
};

const ADDRESSES: readonly Column<DnsAddress>[] = [
  { title: "address", value: ({ value }) => value },
  { title: "server", value: ({ cluster_id, hub_id }) => cluster_id ?? hub_id ?? "" },
  { title: "state", value: ({ state }) => state },
  { title: "reason", value: ({ reason }) => reason },
];

export function dnsCommand(dns: Command): Command {
  withTarget(dns.command("list", { isDefault: true }).addOption(namespaceFilter()))
    .description("List the wanted and the published records, and the reason for each change.")
    .action(list);
  for (const action of ["pause", "resume"] as const)
    withTarget(dns.command(action).addOption(namespaceOption()))
      .description(SWITCHES[action].description)
      .argument("[host]", "host of a site (default: all)")
      .action((host: string | undefined, options: DnsOptions) => switchTo(action, host, options));
  return dns;
}

async function list(options: DnsOptions): Promise<void> {
  const query = { namespace: options.namespace };
  const listed = await callOk(await resolveTarget(options, "viewer"), ({ api }) => api["dns-records"].$get({ query }));
  const none =
    "the hubs keep no DNS records: that needs the key dns in the sites file, and own servers or a site with delivery: dns";
  print(options.json, listed, () => listed.hosts.map(hostText).join("\n\n") || none);
}

async function switchTo(action: keyof typeof SWITCHES, host: string | undefined, options: DnsOptions): Promise<void> {
  const json = { namespace: options.namespace, host };
  const target = await resolveTarget(options, "operator");
  const { namespace = DEFAULT_NAMESPACE } = options;
  const isMeant = (each: DnsHost): boolean =>
    each.namespace === namespace && (host === undefined || each.host === hostName(host));
  const losses = mustRead(target, ({ api }) => api["dns-records"].$get({ query: {} })).then(({ hosts }) =>
    hosts.filter(isMeant).flatMap(action === "pause" ? frozenRecords : replacedRecords),
  );
  await guard(await orUnknown(losses), options);
  const listed = await callOk(target, ({ api }) => api["dns-records"][action].$post({ header: {}, json }));
  print(options.json, listed, () => listed.hosts.map((each) => `${each.host}: ${SWITCHES[action].result}`).join("\n"));
  if (listed.hosts.some(({ detail }) => detail === UNSHARED)) progress(`warning: ${UNSHARED}`);
}

/** A pause in the middle of a failover keeps the visitors at the server that has failed. */
function frozenRecords(shown: DnsHost): string[] {
  const isOut = ({ value }: ShownRecord): boolean =>
    shown.addresses.some((each) => each.value === value && (each.state === "down" || each.state === "drained"));
  const stuck = shown.state === "paused" ? [] : unwanted(shown).filter(isOut);
  return stuck.length > 0 ? [`${shown.host} would keep ${recordsText(stuck)}, whose server is out of service`] : [];
}

function replacedRecords(shown: DnsHost): string[] {
  const isKnown = ({ value }: ShownRecord): boolean => shown.addresses.some((each) => each.value === value);
  const edited = shown.state === "paused" ? unwanted(shown).filter((record) => !isKnown(record)) : [];
  if (edited.length === 0) return [];
  return [`${shown.host} would lose ${recordsText(edited)}, because the hubs publish ${recordsText(shown.wanted)}`];
}

/** The hubs never publish an empty set of records. */
function unwanted({ published, wanted }: DnsHost): ShownRecord[] {
  return wanted.length === 0 ? [] : published.filter(({ value }) => !wanted.some((each) => each.value === value));
}

function hostText(shown: DnsHost): string {
  const { namespace, host, detail, addresses, changes } = shown;
  const { state, provider, wanted, published } = hostFacts(shown);
  const where = namespace === DEFAULT_NAMESPACE ? "" : `, namespace ${namespace}`;
  const summary = [
    `${host}: ${state} (${provider}${where})`,
    ...(detail ? [`  ${visibleLine(detail)}`] : []),
    `  wanted:    ${visibleLine(wanted)}`,
    `  published: ${visibleLine(published)}`,
  ];
  const history = changes.map(({ at, hub_id, records, reason }) =>
    visibleLine(`${at} ${hub_id}: ${recordsText(records)} (${reason})`),
  );
  return [summary.join("\n"), table(ADDRESSES, addresses), history.join("\n")].filter(Boolean).join("\n\n");
}
