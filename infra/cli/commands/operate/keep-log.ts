/** `mpreg keep-log`: lists the logs of a group, or makes all its hubs continue with one of them. */
import { existsSync } from "node:fs";
import { writeFile } from "node:fs/promises";
import { setTimeout as pause } from "node:timers/promises";
import type { Command } from "commander";
import type { GroupLog } from "../../../../client/answers.ts";
import { allPages, callOk, segment, type Target } from "../../../base/api.ts";
import { CommandError, usageError } from "../../../base/errors.ts";
import { counted } from "../../../base/plural.ts";
import { refuseUnwritable } from "../../../base/runtime/files.ts";
import { hideSecretFiles } from "../../../base/wrangler/secret-files.ts";
import { type Consent, guard } from "../../guard.ts";
import { print, progress } from "../../output.ts";
import { type Column, table } from "../../table.ts";
import { resolveTarget, type TargetOptions, withTarget } from "../../target.ts";
import { type GroupCalls, keepLog, replicasOf, type SavedLog } from "./keep-log-steps.ts";

interface KeepLogOptions extends TargetOptions, Consent {
  readonly group: string;
  readonly save?: string;
}

const GLOBAL_GROUP = "global";

const COLUMNS: readonly Column<GroupLog>[] = [
  { title: "HUB", value: ({ hub_id }) => hub_id },
  { title: "LOG", value: ({ lineage }) => (lineage === 0 ? "none" : lineage.toString(36)) },
  { title: "ENTRIES", value: ({ last_index }) => last_index },
  { title: "KEYS", value: ({ keys }) => keys },
  {
    title: "STATE",
    value: ({ is_stopped, is_current }) => (is_stopped ? "stopped" : is_current ? "in use" : "waiting"),
  },
];

export function keepLogCommand(command: Command): Command {
  return withTarget(command.argument("[hub]", "a hub that holds the log to keep; without it, the logs are listed"))
    .option("--group <name>", "global, or the name of a region", GLOBAL_GROUP)
    .option("--save <file>", "a new file for the keys of the other log (default: discarded-GROUP-TIME.json)")
    .option("--force", "keep a log that may lack writes, or that names another active cluster")
    .action(run);
}

async function run(hub: string | undefined, options: KeepLogOptions): Promise<void> {
  const { group, json, force = false } = options;
  const target = await resolveTarget(options, "admin");
  const calls = callsTo(target, group);
  if (hub === undefined) {
    const replicas = await replicasOf(calls, await memberOf(target, group));
    const advice = "To keep the log of a hub, add its name to this command";
    return print(json, { group, replicas }, () => `${table(COLUMNS, replicas)}\n\n${advice}`);
  }
  const file = options.save ?? `discarded-${group}-${new Date().toISOString().replaceAll(":", "-")}.json`;
  if (existsSync(file)) throw usageError(`${file} exists, and may hold the keys of an earlier run. Name a new file`);
  await refuseUnwritable(file);
  await hideSecretFiles([file], progress);
  const save = async (logs: readonly SavedLog[]): Promise<void> => {
    await writeFile(file, `${JSON.stringify({ group, logs }, null, 2)}\n`, { flag: "wx", mode: 0o600, flush: true });
    for (const { hubs, keys } of logs)
      progress(`saved ${counted(keys.length, "key")} of ${hubs.join(", ")} in ${file}`);
  };
  const lossOf = ({ hub_id, keys }: GroupLog): string =>
    `${hub_id} would lose its log with ${counted(keys, "key")}, which would be kept only in ${file}`;
  const approve = (discarded: readonly GroupLog[]): Promise<void> =>
    guard(discarded.filter(({ keys }) => keys > 0).map(lossOf), options);
  const saved = await keepLog(calls, { hub, isGlobal: group === GLOBAL_GROUP, force, approve, save });
  const result = {
    group,
    kept: hub,
    discarded: saved.flatMap(({ hubs }) => hubs),
    file: saved.length > 0 ? file : null,
  };
  print(json, result, () => `all hubs of the group ${group} use the log of ${hub}`);
}

async function memberOf(target: Target, group: string): Promise<string> {
  const { hubs } = await callOk(target, ({ api }) => api.registry.status.$get());
  const member = hubs.find(
    ({ state, tier, region }) =>
      state === "alive" && (group === GLOBAL_GROUP ? tier !== "local" : tier !== "global" && region === group),
  );
  if (!member) throw new CommandError(`no live hub is in a group ${group}. Name global or a region of mpreg status`);
  return member.hub_id;
}

export function callsTo(target: Target, group: string): GroupCalls {
  const param = { group: segment(group) };
  return {
    describe: (hub) => callOk(target, ({ admin }) => admin.groups[":group"].log.$get({ param }), { hub }),
    repair: (hub, json) => callOk(target, ({ admin }) => admin.groups[":group"].log.$post({ param, json }), { hub }),
    contents: async (hub) => {
      const pages = await allPages(({ cursor }) =>
        callOk(target, ({ admin }) => admin.groups[":group"].log.keys.$get({ param, query: { cursor } }), {
          hub,
        }),
      );
      return { keys: pages.flatMap(({ keys }) => keys), declarations: pages[0]?.declarations ?? [] };
    },
    pause,
  };
}
