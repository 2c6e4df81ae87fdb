/** `mpreg requests`: why a visitor got an error, or had to wait. */
import { type Command, Option } from "commander";
import type { RecentRequests } from "../../../../hub-core/services/traffic/answers.ts";
import { TROUBLES, type TroubledRequest } from "../../../../hub-core/services/traffic/rows.ts";
import { call, callOk } from "../../../base/api.ts";
import { namespaceFilter } from "../../namespace-option.ts";
import { print } from "../../output.ts";
import { pastTime } from "../../parse-time.ts";
import { wrapped } from "../../table.ts";
import { resolveTarget, type TargetOptions, withTarget } from "../../target.ts";
import { visibleLine } from "../../visible.ts";
import { missingNotes } from "./traffic.ts";

interface RequestsOptions extends TargetOptions {
  readonly namespace?: string;
  readonly id?: string;
  readonly kind?: TroubledRequest["kind"];
  readonly since?: string;
  readonly limit: string;
}

const NONE =
  "no such request is known. Only recent requests that failed, were retried or were slow are kept, and a report can take 25 s to arrive";

export function requestsCommand(command: Command): Command {
  command
    .argument("[service]", "only the requests of this service, cluster or host")
    .addOption(namespaceFilter())
    .option("--id <id>", "the id from an error page or from x-request-id, or its beginning")
    .addOption(new Option("--kind <kind>", "only requests of this kind").choices(TROUBLES))
    .option("--since <when>", "a time as in 2026-05-01T12:00Z, or how long ago: 30m, 12h, 7d")
    .option("--limit <count>", "how many requests to show, up to 1000", "20");
  return withTarget(command).action(run);
}

async function run(name: string | undefined, options: RequestsOptions): Promise<void> {
  const { namespace, id, kind, limit } = options;
  const query = { namespace, id, kind, limit, since: options.since && pastTime(options.since, "--since", Date.now()) };
  const target = await resolveTarget(options, "viewer");
  // Any text is valid as a host, so an error of this call is about something else.
  let found: RecentRequests = await callOk(target, ({ api }) => api.requests.$get({ query: { ...query, site: name } }));
  for (const filter of ["service", "cluster", ...(id === undefined ? ["id"] : [])]) {
    if (name === undefined || found.requests.length > 0) break;
    const answer = await call(target, ({ api }) => api.requests.$get({ query: { ...query, [filter]: name.trim() } }));
    if (answer.ok) found = answer.body;
  }
  print(options.json, found, () => {
    const { requests, missing } = found;
    const notes = [
      ...(requests.length === 0 ? [NONE] : []),
      ...(requests.length === Number(limit) ? [`these are the newest ${limit}: --limit shows more`] : []),
      ...missingNotes(missing),
    ];
    return [...requests.map(requestText), ...notes.map((note) => wrapped(note, "  "))].join("\n\n");
  });
}

/** A table would cut off the path or the reason. */
function requestText(request: TroubledRequest): string {
  const { at, id, namespace, service, method, host, path, status, took_ms, kind, reason, attempts } = request;
  return [
    `${at}  ${id}  ${namespace === "default" ? "" : `${namespace}/`}${service}`,
    `  ${method} ${host}${path}: ${status ?? "no response"} after ${took_ms} ms`,
    `  ${kind}: ${reason}`,
    ...attempts.map(
      (one, i) =>
        `  ${i + 1}. ${one.cluster_id} ${one.endpoint}, ${one.started_ms} to ${one.started_ms + one.took_ms} ms: ${one.result}`,
    ),
  ]
    .map(visibleLine)
    .join("\n");
}
