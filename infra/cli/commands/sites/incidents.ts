/** `mpreg incidents`: lists incidents, shows the evidence of one, or ends it. */
import type { Command } from "commander";
import type { Incident } from "../../../../client/answers.ts";
import { serviceName } from "../../../../hub-core/base/service-name.ts";
import { DEFAULT_NAMESPACE } from "../../../../hub-core/base/types.ts";
import { callOk, segment } from "../../../base/api.ts";
import { usageError } from "../../../base/errors.ts";
import { counted } from "../../../base/plural.ts";
import { namespaceFilter } from "../../namespace-option.ts";
import { print } from "../../output.ts";
import { pastTime } from "../../parse-time.ts";
import { properties, table, wrapped } from "../../table.ts";
import { resolveTarget, type TargetOptions, withTarget } from "../../target.ts";
import { visibleLine } from "../../visible.ts";

interface IncidentsOptions extends TargetOptions {
  readonly since: string;
  readonly end?: boolean;
  readonly open?: boolean;
  readonly namespace?: string;
  readonly service?: string;
  readonly cluster?: string;
  readonly limit: string;
}

export function incidentsCommand(command: Command): Command {
  command
    .argument("[id]", "show this incident with its evidence")
    .option("--end", "end this incident and its alerts, even if its faults continue")
    .option("--since <when>", "a time as in 2026-05-01T12:00Z, or how long ago: 30m, 12h, 90d", "7d")
    .option("--open", "only incidents that have not ended")
    .addOption(namespaceFilter())
    .option("--service <name>", "only incidents that affect this service")
    .option("--cluster <id>", "only incidents of this cluster")
    .option("--limit <n>", "the most incidents to list", "100");
  return withTarget(command).action((id: string | undefined, options: IncidentsOptions) =>
    options.end ? end(id, options) : id === undefined ? list(options) : show(id, options),
  );
}

async function list(options: IncidentsOptions): Promise<void> {
  const { namespace, service, cluster, limit, open } = options;
  const since = pastTime(options.since, "--since", Date.now());
  const target = await resolveTarget(options, "viewer");
  const query = { since, state: open ? ("open" as const) : undefined, namespace, service, cluster_id: cluster, limit };
  const page = await callOk(target, ({ api }) => api.incidents.$get({ query }));
  print(options.json, page, () => {
    // The filters are repeated, so that a misspelled name does not read as if nothing had failed.
    const filters = Object.entries({ namespace, service, cluster }).filter(([, name]) => name !== undefined);
    const scope = filters.map(([noun, name]) => ` for the ${noun} ${name}`).join(" and");
    if (page.incidents.length === 0)
      return open ? `no incident is open${scope}` : `no incidents${scope} since ${toSecond(since)}`;
    const more = page.next_cursor === null ? [] : ["and earlier ones: --limit shows up to 1000"];
    return [...page.incidents.map(overviewOf), ...more, "mpreg incidents ID shows the evidence"].join("\n\n");
  });
}

async function show(id: string, options: TargetOptions): Promise<void> {
  const target = await resolveTarget(options, "viewer");
  const incident = await callOk(target, ({ api }) => api.incidents[":id"].$get({ param: { id: segment(id.trim()) } }));
  print(options.json, incident, () => evidenceOf(incident));
}

async function end(id: string | undefined, options: TargetOptions): Promise<void> {
  if (id === undefined) throw usageError("--end needs the id of an incident. mpreg incidents --open lists them");
  const target = await resolveTarget(options, "operator");
  const param = { id: segment(id.trim()) };
  const incident = await callOk(target, ({ api }) => api.incidents[":id"].end.$post({ param, header: {} }));
  print(options.json, incident, () => overviewOf(incident));
}

function overviewOf(incident: Incident): string {
  const { id, severity, began_at, state, summary, impact, resolution, faults } = incident;
  const witnesses = [...new Set(faults.flatMap(({ seen }) => seen.map(({ hub_id }) => hub_id)))];
  const lines = [
    [summary, resolution, impact].filter(Boolean).join(" "),
    [`Seen by ${witnesses.slice(0, 3).join(", ")}.`, destinationsOf(incident)].filter(Boolean).join(" "),
  ];
  const paragraphs = lines.map((line) => wrapped(`  ${visibleLine(line)}`, "  "));
  const namespaces = [...new Set(incident.services.map(({ namespace }) => namespace))];
  const where = namespaces.every((name) => name === DEFAULT_NAMESPACE) ? "" : `  namespace ${namespaces.join(", ")}`;
  return [`${id}  ${toSecond(began_at)}  ${state}  ${severity}${where}`, ...paragraphs].join("\n");
}

function destinationsOf({ traffic }: Incident): string | null {
  const shares = traffic.clusters.map(({ cluster_id, requests }) => `${cluster_id} (${requests})`);
  return shares.length === 0 ? null : `Requests went to ${shares.join(", ")}.`;
}

function evidenceOf(incident: Incident): string {
  const { id, state, severity, began_at, ended_at, services, faults, unlisted_faults, traffic, changes } = incident;
  const { requests, failed, failovers } = traffic;
  const observations = faults.flatMap((fault) => fault.seen.map((seen) => ({ ...fault, ...seen })));
  const sentences = [incident.summary, incident.resolution, incident.impact, destinationsOf(incident)];
  return [
    wrapped(visibleLine(sentences.filter(Boolean).join(" ")), ""),
    properties({
      incident: `${id}, ${state}, ${severity}`,
      began: toSecond(began_at),
      ended: ended_at && toSecond(ended_at),
      services: services.map(({ namespace, name }) => serviceName({ namespace, service: name })).join(", "),
      requests:
        requests > 0
          ? `${requests} counted, of which at least ${failed} failed, with ${counted(failovers, "failover")}`
          : null,
    }),
    table(
      [
        { title: "fault", value: faultName },
        { title: "since", value: (one) => toSecond(one.began_at), spare: 2 },
        { title: "outcome", value: ({ outcome }) => outcome, spare: 1 },
        { title: "seen by", value: ({ hub_id }) => hub_id },
        { title: "observation", value: ({ detail }) => detail },
      ],
      observations,
    ) + (unlisted_faults > 0 ? `\nand ${counted(unlisted_faults, "further fault")}` : ""),
    section(
      "Changed just before:",
      changes.map(({ at, summary, by }) => `${toSecond(at)}  ${summary}${by ? ` (${by})` : ""}`),
    ),
    section(
      "Routes at the start, for mpreg replay:",
      incident.decisions.map(
        ({ decision_id, service, near, cluster_id }) =>
          `${decision_id}  ${service} from ${near} → ${cluster_id ?? "no cluster"}`,
      ),
    ),
  ]
    .filter((part) => part !== "")
    .join("\n\n");
}

/** Errors are judged for each cluster, so one service can have several such faults. */
function faultName({ kind, name, cluster_id }: Incident["faults"][number]): string {
  return kind === "errors" && cluster_id ? `${kind} ${name} at ${cluster_id}` : `${kind} ${name}`;
}

function section(title: string, lines: readonly string[]): string {
  return lines.length === 0 ? "" : [title, ...lines.map((line) => `  ${visibleLine(line)}`)].join("\n");
}

function toSecond(time: string): string {
  return time.replace(/\.\d+Z$/, "Z");
}
