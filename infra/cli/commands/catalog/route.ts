/** `mpreg route`: where a client should go, and why. */

import { type Command, Option } from "commander";
import type { Decision, EdgeApi } from "../../../../client/typed.ts";
import { byLabel, CLUSTER_LABELS, type GivenLabels, LABEL_NAMES } from "../../../../hub-core/base/cluster-labels.ts";
import { joinTags, splitTags } from "../../../../lib/http/tag-list.ts";
import { call, type InputOf, problemError } from "../../../base/api.ts";
import { CommandError } from "../../../base/errors.ts";
import { namespaceOption } from "../../namespace-option.ts";
import { print } from "../../output.ts";
import { separateNames } from "../../parse-name.ts";
import { coordinates, wholeNumber } from "../../parse-number.ts";
import { durationMs, spoken } from "../../parse-time.ts";
import { type Column, table, wrapped } from "../../table.ts";
import { resolveTarget, type TargetOptions, withTarget } from "../../target.ts";

interface RouteOptions extends TargetOptions, GivenLabels {
  readonly service: string;
  readonly from?: string;
  readonly lat?: string;
  readonly lon?: string;
  readonly tags?: string;
  readonly tag?: readonly string[];
  readonly serviceVersion?: string;
  readonly namespace?: string;
  readonly exclude?: string;
  readonly sticky?: string;
  readonly limit?: string;
  readonly maxAge?: string;
  readonly strategy?: RouteQuery["strategy"];
  readonly explain?: boolean;
}

type Choice = Decision["chosen"];
type Candidate = NonNullable<Decision["explain"]>["candidates"][number];
type Evidence = NonNullable<Candidate["evidence"]>;
type Split = NonNullable<Decision["split"]>;
type RouteQuery = InputOf<EdgeApi["api"]["route"]["$get"]>["query"];

export function routeCommand(command: Command): Command {
  command
    .requiredOption("--service <name>", "name of the service")
    .option("--from <place>", "where the client is: a city, an airport, a cloud region or a hub")
    .option("--lat <degrees>", "the client's latitude, instead of --from")
    .option("--lon <degrees>", "the client's longitude")
    .option("--tags <tags>", "tags that the service must have, separated by commas")
    .option("--tag <tag>", "one more tag, which may contain commas; can be repeated", (tag, before: string[] = []) => [
      ...before,
      tag,
    ])
    .option("--service-version <version>", "a version or a range, such as ^2.4")
    .addOption(namespaceOption("the namespace of the service"));
  for (const name of LABEL_NAMES) command.option(`--${name} <${name}>`, CLUSTER_LABELS[name].flagHelp);
  command
    .option("--exclude <ids>", "clusters to avoid, separated by commas")
    .option("--sticky <key>", "the same key goes to the same cluster")
    .option("--limit <n>", "the most clusters to return")
    .option("--max-age <time>", "fail if the catalog is older than this, such as 2s")
    .addOption(
      new Option("--strategy <strategy>", "how to rank the clusters").choices([
        "best",
        "nearest",
        "least_loaded",
        "weighted",
      ]),
    )
    .option("--explain", "show each cluster's score, or the rule that removed it");
  return withTarget(command).action(route);
}

async function route(options: RouteOptions): Promise<void> {
  const asked = query(options);
  const target = await resolveTarget(options, "viewer");
  const answer = await call(target, ({ api }) => api.route.$get({ query: asked }));
  if (answer.ok) {
    print(options.json, answer.body, () => decisionText(answer.body, options.from));
    return;
  }
  const { explain } = (answer.body ?? {}) as Pick<Decision, "explain">;
  const problem = problemError(answer);
  if (!explain?.candidates.length) throw problem;
  throw new CommandError(`${problem.message}\n\n${candidates(explain.candidates)}`, undefined, answer.body);
}

export function query(options: Omit<RouteOptions, "stateDir">): RouteQuery {
  const position = coordinates(options.lat, options.lon);
  return {
    service: options.service.trim(),
    from: options.from?.trim(),
    lat: position && String(position.latitude),
    lon: position && String(position.longitude),
    tags: joinTags([...splitTags(options.tags ?? ""), ...(options.tag ?? [])]) || undefined,
    version: options.serviceVersion?.trim(),
    namespace: options.namespace?.trim(),
    ...byLabel((name) => options[name]?.trim()),
    exclude: options.exclude && separateNames(options.exclude).join(),
    sticky: options.sticky,
    limit: options.limit && String(wholeNumber(options.limit, "--limit", { least: 1 })),
    max_age_ms: options.maxAge && String(durationMs(options.maxAge, "--max-age")),
    strategy: options.strategy,
    explain: options.explain ? "1" : undefined,
  };
}

export function decisionText(found: Decision, from: string | undefined, now = Date.now()): string {
  const { chosen, position } = found;
  const where = `${position.latitude.toFixed(2)}, ${position.longitude.toFixed(2)} (${position.source})`;
  const lines = [
    `${found.service} for ${from === undefined ? where : `${from} at ${where}`}`,
    `→ ${chosen.cluster_id} in ${chosen.region}: ${ms(chosen.expected_latency_ms)} ms expected (${chosen.latency_source}), score ${ms(chosen.score)}`,
    `  ${chosen.url}`,
    ...placeLine(found),
    `  why: ${found.selection.reason}`,
    ...(found.split ? [`  ${sideOf(found.split)}`] : []),
    `  path between hubs: ${found.path.join(" → ")}${found.path_latency_ms === null ? "" : `, ${ms(found.path_latency_ms)} ms`}`,
    `  catalog ${found.catalog_version}, data ${ms(found.data_age_ms)} ms old`,
    ...(found.synced === false ? ["  some hubs are starting or away, so this region may not know all clusters"] : []),
    `  route ${found.decision_id}`,
  ];
  const parts = lines.map((line) => wrapped(line, "    "));
  if (found.alternatives.length > 0) parts.push("", "Alternatives", choices(found.alternatives));
  if (found.explain) parts.push("", "All candidates", withLegend(candidates(found.explain.candidates)));
  if (found.explain) parts.push("", "Latencies", ...evidenceLines(found.explain.candidates, now));
  return parts.join("\n");
}

/** Names the resolved place, but only if `--from` was ambiguous. */
function placeLine({ position: { place, other_places: others = [] } }: Decision): string[] {
  return place === undefined || others.length === 0
    ? []
    : [`  the client is in ${place}; --from takes ${others.map((name) => `"${name}"`).join(", ")} as well`];
}

function sideOf({ version, tags = [], share, kept }: Split): string {
  const own = [...(version === undefined ? [] : [`version ${version}`]), ...tags].join(", ") || "the others";
  const side = `split: one of the ${Math.round(share * 1_000) / 10} % of clients that belong to ${own}`;
  return kept ? side : `${side}, of which none may be used now`;
}

function choices(list: readonly Choice[]): string {
  return table(
    [
      { title: "cluster", value: (choice) => choice.cluster_id },
      { title: "region", value: (choice) => choice.region },
      { title: "ms", value: (choice) => ms(choice.expected_latency_ms), align: "right" },
      { title: "source", value: (choice) => choice.latency_source, spare: 1 },
      { title: "score", value: (choice) => ms(choice.score), align: "right", spare: 2 },
      { title: "url", value: (choice) => choice.url },
    ],
    list,
  );
}

/** Load columns, which are omitted if no cluster is eligible. */
const BUSYNESS: readonly Column<Candidate>[] = [
  { title: "equal", value: ({ equal }) => (equal ? "yes" : ""), spare: 4 },
  { title: "used", value: ({ load }) => percent(load), align: "right", spare: 5 },
  { title: "asked", value: ({ demand }) => percent(demand), align: "right", spare: 6 },
];

const MEANINGS: Readonly<Record<string, string>> = {
  SCORE: "the expected latency plus the penalties after it, in ms. The lowest is best",
  EQUAL: "the score counts as tied with the best, so these clusters share the clients",
  USED: "the share of the cluster's capacity that is in use",
  ASKED: "the demand of clients as a share of that capacity. It can exceed 100%",
};

/** Explains only the columns that the terminal has room for. */
function withLegend(candidatesTable: string): string {
  const titles = candidatesTable.slice(0, candidatesTable.indexOf("\n")).split(" ");
  const legend = Object.entries(MEANINGS)
    .filter(([title]) => titles.includes(title))
    .map(([title, meaning]) => wrapped(`${title}: ${meaning}`, "  "));
  return [candidatesTable, "", ...legend].join("\n");
}

function candidates(list: readonly Candidate[]): string {
  const sorted = list.toSorted((a, b) => (a.score ?? Infinity) - (b.score ?? Infinity));
  const term = (name: keyof NonNullable<Candidate["terms"]>, spare = 0) => ({
    title: name,
    spare,
    value: (candidate: Candidate) => (candidate.terms ? ms(candidate.terms[name]) : null),
    align: "right" as const,
  });
  return table(
    [
      { title: "cluster", value: (candidate) => candidate.cluster_id },
      { title: "removed by", value: (candidate) => candidate.filtered_by ?? "" },
      {
        title: "score",
        value: (candidate) => (candidate.score === undefined ? null : ms(candidate.score)),
        align: "right",
      },
      term("latency"),
      term("load"),
      term("health"),
      term("cost", 1),
      term("policy", 2),
      term("tier", 3),
      ...(list.some(({ load }) => load !== undefined) ? BUSYNESS : []),
    ],
    sorted,
  );
}

const EVIDENCE_WORDS: Readonly<Record<Evidence["kind"], (evidence: Evidence) => string>> = {
  connection: ({ source, to }) => `handshakes of ${source} with ${to} took`,
  report: ({ source, to }) => `the time from ${source} to ${to} was reported as`,
  callers: ({ source, to }) => `handshakes of ${source} with ${to} took`,
  response: ({ source, to }) => `the fastest response of ${to} to ${source} took`,
  check: ({ source, to }) => `the fastest health check of ${to} by ${source} took`,
  link: ({ source, to }) => `the link between ${source} and ${to} is slow, with`,
  access: ({ source, to }) => `from the map, plus the delay of ${source} to ${to} of`,
};

/** Says where the latency of each eligible cluster comes from. */
function evidenceLines(list: readonly Candidate[], now: number): string[] {
  const eligible = list.filter(({ eligible }) => eligible).sort((a, b) => (a.score ?? 0) - (b.score ?? 0));
  const lines = eligible.flatMap(({ cluster_id, evidence }) => {
    if (!evidence) return [];
    const age = ageText(now - Date.parse(evidence.observed_at));
    const words = EVIDENCE_WORDS[evidence.kind]?.(evidence) ?? evidence.kind;
    return `${cluster_id}: ${words} ${ms(evidence.rtt_ms)} ms, ${age} ago`;
  });
  if (lines.length < eligible.length) lines.push(`${lines.length > 0 ? "the others" : "all"}: from the map of cables`);
  return lines.map((line) => wrapped(line, "  "));
}

function ageText(ageMs: number): string {
  const unit = [3_600_000, 60_000].find((size) => ageMs >= 2 * size) ?? 1_000;
  return spoken(Math.max(1, Math.round(ageMs / unit)) * unit);
}

function ms(value: number): string {
  return value >= 100 ? value.toFixed(0) : value.toFixed(1);
}

function percent(part: number | undefined): string | null {
  return part === undefined ? null : `${Math.round(part * 100)}%`;
}
