/** `mpreg traffic`: requests, errors, latency and uptime. */
import { type Command, Option } from "commander";
import type { EdgeApi } from "../../../../client/typed.ts";
import type { Traffic, TrafficFigures } from "../../../../hub-core/services/traffic/answers.ts";
import { STEPS, type Step } from "../../../../hub-core/services/traffic/figures.ts";
import { call, callOk, type InputOf, type Target } from "../../../base/api.ts";
import { namespaceFilter } from "../../namespace-option.ts";
import { print } from "../../output.ts";
import { pastTime } from "../../parse-time.ts";
import { type Column, table, wrapped } from "../../table.ts";
import { resolveTarget, type TargetOptions, withTarget } from "../../target.ts";

interface TrafficOptions extends TargetOptions {
  readonly namespace?: string;
  readonly site?: string;
  readonly cluster?: string;
  readonly since?: string;
  readonly until?: string;
  readonly step?: Step;
}

type Query = InputOf<EdgeApi["api"]["traffic"]["$get"]>["query"];

const ORIGINS_SHOWN = 8;

export function trafficCommand(command: Command): Command {
  command
    .argument(
      "[service]",
      "a service whose clusters to list, a cluster, or a site's host; without this argument, all sites and services are listed",
    )
    .addOption(namespaceFilter())
    .option("--site <host>", "only the requests to the site with this host")
    .option("--cluster <id>", "only this cluster")
    .option(
      "--since <when>",
      "a time as in 2026-05-01T12:00Z, or how long ago: 30m, 12h, 7d (default: 1h before the end)",
    )
    .option("--until <when>", "the end, in the same form (default: now)")
    .addOption(new Option("--step <step>", "also list the figures of each such period").choices(STEPS));
  return withTarget(command).action(run);
}

async function run(service: string | undefined, options: TrafficOptions): Promise<void> {
  const { namespace, site, cluster, step } = options;
  const now = Date.now();
  const since = options.since && pastTime(options.since, "--since", now);
  const until = options.until && pastTime(options.until, "--until", now);
  const target = await resolveTarget(options, "viewer");
  const query = { service: service?.trim(), namespace, site, cluster: cluster?.trim(), since, until, step };
  const traffic = await trafficOf(target, query);
  const subject = query.cluster ?? query.service ?? site;
  print(options.json, traffic, () => trafficText(traffic, subject, step !== undefined));
}

/** The tables list services, clusters and sites alike, so users pass any of those names as the argument. */
async function trafficOf(target: Target, asked: Query): Promise<Traffic> {
  const traffic = await callOk(target, ({ api }) => api.traffic.$get({ query: asked }));
  const { service, ...others } = asked;
  if (service === undefined || !isEmpty(traffic)) return traffic;
  for (const filter of ["cluster", "site"] as const) {
    if (others[filter] !== undefined) continue;
    const answer = await call(target, ({ api }) => api.traffic.$get({ query: { ...others, [filter]: service } }));
    if (answer.ok && !isEmpty(answer.body)) return answer.body;
  }
  return traffic;
}

const isEmpty = ({ services, clusters, uncounted }: Traffic): boolean =>
  !uncounted && services.length + clusters.length === 0;

/** `subject` is the cluster, the service or the site that the command names. */
function trafficText(traffic: Traffic, subject: string | undefined, byStep: boolean): string {
  const { since, until, total, points, sites, services, clusters, origins, missing } = traffic;
  const isPlain = [...services, ...clusters].every(({ namespace }) => namespace === "default");
  const named = (namespace: string, name: string): string => (isPlain ? name : `${namespace}/${name}`);
  const uptime: Column<Traffic["clusters"][number]> = {
    title: "uptime",
    value: (one) => share(one.uptime?.ratio ?? null),
    align: "right",
  };
  const from = origins
    .slice(0, ORIGINS_SHOWN)
    .map((origin) => `${origin.from} ${share(origin.requests / total.requests)}`);
  const isUnknown = subject !== undefined && isEmpty(traffic);
  const notes = [
    total.requests === 0
      ? `no requests from ${minute(since)} to ${minute(until)}. Only requests through mpreg.fetch, sites and /proxy are counted`
      : `${total.requests} requests from ${minute(since)} to ${minute(until)}. Visitors: ${from.join(", ")}`,
    ...(isUnknown
      ? [
          `${subject} had neither requests nor uptime. Check its name and letter case with mpreg sites or mpreg clusters`,
        ]
      : []),
    ...(traffic.uncounted
      ? [`not counted: ${traffic.uncounted.join(", ")}. With delivery: dns, no request passes MPREG`]
      : []),
    ...missingNotes(missing),
  ];
  return [
    figuresTable("site", sites, (one) => one.site),
    figuresTable("service", services, (one) => named(one.namespace, one.service)),
    figuresTable("cluster", subject === undefined ? [] : clusters, (one) => named(one.namespace, one.cluster_id), [
      uptime,
    ]),
    figuresTable(traffic.step, byStep ? points : [], (one) => minute(one.at)),
    notes.map((note) => wrapped(note, "  ")).join("\n"),
  ]
    .filter((part) => part !== "")
    .join("\n\n");
}

export function missingNotes(missing: Traffic["missing"]): string[] {
  const silent = Map.groupBy(missing, ({ region }) => region);
  return Array.from(silent, ([region, hubs]) => {
    return `incomplete: region ${region} is missing, because ${hubs.map(({ hub_id }) => hub_id).join(", ")} did not answer`;
  });
}

function figuresTable<Row extends TrafficFigures>(
  title: string,
  rows: readonly Row[],
  name: (row: Row) => string,
  further: readonly Column<Row>[] = [],
): string {
  if (rows.length === 0) return "";
  const ms = (value: number | undefined): string | null => (value === undefined ? null : `${value} ms`);
  const figures: Column<Row>[] = [
    { title: "requests", value: ({ requests }) => requests },
    { title: "4xx", value: ({ statuses }) => statuses["4xx"], spare: 3 },
    { title: "5xx", value: ({ statuses }) => statuses["5xx"] },
    {
      title: "errors",
      value: ({ requests, statuses, broken = 0 }) =>
        share(requests === 0 ? null : (statuses["5xx"] + broken) / requests),
    },
    { title: "failovers", value: ({ failovers }) => failovers, spare: 1 },
    { title: "p50", value: ({ latency_ms }) => ms(latency_ms?.p50) },
    { title: "p95", value: ({ latency_ms }) => ms(latency_ms?.p95), spare: 2 },
    { title: "p99", value: ({ latency_ms }) => ms(latency_ms?.p99) },
  ];
  const columns = [{ title, value: name }, ...figures.map((column) => ({ ...column, align: "right" }) as const)];
  return table([...columns, ...further], rows);
}

/** Rounding never turns a few errors into 0%, or a short outage into 100%. */
function share(ratio: number | null): string | null {
  if (ratio === null) return null;
  return Number.isInteger(ratio) ? `${ratio * 100}%` : `${Math.min(99.99, Math.max(0.01, ratio * 100)).toFixed(2)}%`;
}

const minute = (time: string): string => `${time.slice(0, 16)}Z`;
