/** `mpreg audit`: who changed what. */
import { setTimeout as sleep } from "node:timers/promises";
import type { Command } from "commander";
import type { AuditPage } from "../../../../client/answers.ts";
import { describeReach } from "../../../../hub-core/base/telemetry/audit-reach.ts";
import { callOk, type Target } from "../../../base/api.ts";
import { hubAt } from "../../hubs-named.ts";
import { print, printLine } from "../../output.ts";
import { pastTime } from "../../parse-time.ts";
import { table, terminalWidth, wrapped } from "../../table.ts";
import { resolveTarget, type TargetOptions, withTarget } from "../../target.ts";

type AuditEntry = AuditPage["entries"][number];

interface AuditOptions extends TargetOptions {
  readonly subject?: string;
  readonly action?: string;
  readonly target?: string;
  readonly hub?: string;
  readonly since?: string;
  readonly administrative?: boolean;
  readonly limit?: string;
  readonly follow?: boolean;
}

const POLL_MS = 2_000;
/** Polls overlap by this much, because the count of an already printed entry can still grow. */
const OVERLAP_MS = 120_000;
const MAX_PAGE = "1000";

export function auditCommand(audit: Command): Command {
  return withTarget(audit)
    .option("--subject <name>", "only changes by this token subject")
    .option("--action <action>", "only this action, such as state.put, or this kind, such as cluster")
    .option("--target <name>", "only changes of this cluster, key or other target")
    .option("--hub <hub>", "only changes that this hub received")
    .option("--since <when>", "a time as in 2026-05-01T12:00Z, or how long ago: 30m, 12h, 7d")
    .option("--administrative", "only administrative changes, without ordinary writes")
    .option("--limit <n>", "the most entries to list", "100")
    .option("--follow", "keep printing new changes")
    .action(run);
}

async function run(options: AuditOptions): Promise<void> {
  const since = options.since === undefined ? undefined : pastTime(options.since, "--since", Date.now());
  const target = await resolveTarget(options, "admin");
  const page = await read(target, options, since, options.limit);
  if (options.follow) return follow(target, options, page);
  print(options.json, page, () => {
    const more = page.next_cursor === null ? "" : "\nand earlier ones: --limit shows up to 1000";
    const listed = page.entries.length === 0 ? "no changes are recorded" : `${auditTable(page.entries)}${more}`;
    return `${listed}\n\n${reachOf(page, options)}`;
  });
}

function reachOf({ reach }: AuditPage, { administrative }: AuditOptions): string {
  return describeReach(reach, !administrative).map(paragraph).join("\n");
}

const paragraph = (text: string): string => wrapped(text, "  ");

/** Prints new entries until the process is stopped or its output is closed. */
async function follow(target: Target, options: AuditOptions, first: AuditPage): Promise<void> {
  // Standard output has only entries, so that programs can read it.
  process.stderr.write(`${reachOf(first, options)}\n`);
  let told = new Map<string, string>();
  const gone = new AbortController();
  process.stdout.once("error", () => gone.abort());
  for (let page = first; !gone.signal.aborted;) {
    const now = new Map(page.entries.map((entry) => [entry.audit_id, JSON.stringify(entry)]));
    for (const entry of page.entries.toReversed())
      if (told.get(entry.audit_id) !== now.get(entry.audit_id)) printLine(options.json, entry, () => lineOf(entry));
    told = new Map([...told, ...now].slice(-Number(MAX_PAGE) * 2));
    await sleep(POLL_MS);
    const since = new Date(Date.now() - OVERLAP_MS).toISOString();
    page = await read(target, options, since, MAX_PAGE);
  }
}

async function read(
  target: Target,
  options: AuditOptions,
  since: string | undefined,
  limit?: string,
): Promise<AuditPage> {
  const { subject, target: changed } = options;
  const hub = options.hub && (await hubAt(target, options.hub));
  const action = options.action?.trim().toLowerCase();
  const administrative = options.administrative ? "true" : undefined;
  const query = { subject, action, target: changed, hub, since, administrative, limit };
  return callOk(target, ({ admin }) => admin.audit.$get({ query }));
}

const times = ({ count, unsettled }: AuditEntry): string =>
  `${count > 1 ? `${count}×` : ""}${unsettled > 0 ? ` ${unsettled} unsettled` : ""}`.trim();

const who = ({ subject, reason }: AuditEntry): string | null => (reason ? "MPREG" : subject);

function lineOf(entry: AuditEntry): string {
  const { at, action, target, hub_id, reason } = entry;
  const parts = [at, who(entry) ?? "nobody named", action, target, times(entry), `at ${hub_id}`];
  return [...parts, reason && `because ${reason}`].filter(Boolean).join(" ");
}

export function auditTable(entries: readonly AuditEntry[], width = terminalWidth()): string {
  return table(
    [
      { title: "at", value: (one) => one.at },
      { title: "who", value: who },
      { title: "role", value: (one) => one.role, spare: 1 },
      { title: "did", value: (one) => one.action },
      // A hub drain has an empty target, so show the hub.
      { title: "to", value: (one) => one.target || one.hub_id },
      { title: "times", value: times, spare: 3 },
      { title: "hub", value: (one) => one.hub_id, spare: 2 },
      ...(entries.some((one) => one.reason)
        ? [{ title: "because", value: (one: AuditEntry) => one.reason, spare: 4 }]
        : []),
    ],
    entries,
    width,
  );
}
