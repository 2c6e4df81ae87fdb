/** `mpreg hubs`: the hubs as the catalog lists them, and what one of them reports about itself. */

import type { Command } from "commander";
import type { HubStatus, ListedHub } from "../../../../client/answers.ts";
import { callOk, isTransient, type Target } from "../../../base/api.ts";
import { EXIT } from "../../../base/errors.ts";
import { nameOf } from "../../catalog.ts";
import { type Consent, guard } from "../../guard.ts";
import { print } from "../../output.ts";
import { percent, properties, table, wrapped } from "../../table.ts";
import { resolveTarget, type TargetOptions, withRegionFilter, withTarget } from "../../target.ts";
import { saveArchives } from "../audit-archives.ts";
import { hubLosses } from "../hub-losses.ts";
import { hubTable } from "../hub-table.ts";
import { orUnknown } from "../look-up.ts";

const LIMITS_SHOWN = 3;

export function hubsCommand(hubs: Command): Command {
  withRegionFilter(hubs.command("list", { isDefault: true }))
    .description("List the hubs with their state and load.")
    .action(list);
  withTarget(hubs.command("show").description("Show one hub's health, links, groups and fullest limits."))
    .argument("<hub>", "id of the hub")
    .action(show);
  withTarget(hubs.command("remove").description("Declare that a failed or stopped hub is gone for good."))
    .argument("<hub>", "id of the hub")
    .action(remove);
  return hubs;
}

async function listedHubs(target: Target): Promise<readonly ListedHub[]> {
  return (await callOk(target, ({ api }) => api.registry.status.$get())).hubs;
}

async function list({ region: typed, ...options }: TargetOptions): Promise<void> {
  const target = await resolveTarget(options, "viewer");
  const region = typed && (await nameOf(target, "region", typed, options.stateDir));
  const hubs = (await listedHubs(target)).filter((hub) => region === undefined || hub.region === region);
  print(options.json, { hubs }, () => hubTable(hubs));
}

async function show(typed: string, options: TargetOptions): Promise<void> {
  const target = await resolveTarget(options, "viewer");
  const id = await nameOf(target, "hub", typed, options.stateDir);
  const listed = (await listedHubs(target)).filter(({ hub_id }) => hub_id === id);
  try {
    const status = await callOk(target, ({ api }) => api.status.$get(), { hub: id });
    print(options.json, { ...listed[0], status }, () => [hubTable(listed), ...details(status)].join("\n\n"));
  } catch (error) {
    if (!isTransient(error)) throw error;
    // The hub is down, so print what the catalog has about it.
    const { message } = error;
    print(options.json, { ...listed[0], status: null, error: message }, () => `${hubTable(listed)}\n\n${message}`);
    process.exitCode = EXIT.failed;
  }
}

/** The id is not looked up in the catalog, which may no longer list a hub that deletions still wait for. */
async function remove(id: string, options: TargetOptions & Consent): Promise<void> {
  const target = await resolveTarget(options, "admin");
  const losses = await Promise.all([orUnknown(hubLosses(target, id)), saveArchives(target, [id], options.stateDir)]);
  await guard([...new Set(losses.flat())], options, `To keep that data, start ${id} again`);
  const removed = await callOk(target, ({ admin }) => admin.hubs[":id"].$delete({ param: { id }, header: {} }));
  print(options.json, removed, () => `${id} counts as left. Remove it from the federation file too, if it is there.`);
}

function details(hub: HubStatus): string[] {
  const limits = Object.entries(hub.limits).filter(([, { max }]) => max > 0);
  return [
    properties({
      health: hub.status,
      version: hub.version,
      build: hub.build,
      started: new Date(Date.now() - hub.uptime_ms).toISOString(),
      children: hub.children.join(" "),
      links: hub.links.map(({ peer }) => peer).join(" ") || "none",
    }),
    Object.entries(hub.checks)
      .map(([name, check]) => wrapped(`${name} is ${check.status}: ${check.details}`, "  "))
      .join("\n"),
    table(
      [
        { title: "group", value: ([name]) => name },
        { title: "role", value: ([, { role }]) => role },
        { title: "leader", value: ([, { leader }]) => leader },
        { title: "term", value: ([, { term }]) => term, align: "right" },
      ],
      Object.entries(hub.consensus),
    ),
    table(
      [
        { title: "fullest limits", value: ([name]) => name },
        { title: "used", value: ([, { used, max }]) => `${used}/${max}`, align: "right" },
        { title: "share", value: ([, { used, max }]) => percent(used / max), align: "right" },
      ],
      limits.sort(([, a], [, b]) => b.used / b.max - a.used / a.max).slice(0, LIMITS_SHOWN),
    ),
  ];
}
