/** Resolves the name of a hub or a region to hubs. */

import type { ListedHub } from "../../client/answers.ts";
import { callOk, type Target } from "../base/api.ts";
import { CommandError, EXIT, usageError } from "../base/errors.ts";
import { namesOf } from "./catalog.ts";
import { knownName, suggestion } from "./parse-name.ts";
import { mpregLine } from "./shell.ts";

export type NamedHub = Pick<ListedHub, "hub_id" | "region" | "tier" | "state">;

/** The named hub, or the named region's hubs with the lowest tier first. Includes only hubs in one of `states`. */
export async function hubsNamed(
  target: Target,
  typed: string,
  stateDir: string,
  states: readonly string[] = ["alive", "suspect"],
): Promise<NamedHub[]> {
  const { hubs } = await callOk(target, ({ api }) => api.registry.status.$get());
  const regions = [...new Set(hubs.map(({ region }) => region))].sort();
  const known = [...regions, ...hubs.map(({ hub_id }) => hub_id)];
  const name = knownName(typed, known) ?? typed;
  const found = hubs.filter(({ hub_id, region }) => hub_id === name || region === name);
  if (found.length === 0) {
    throw usageError(
      `no hub or region ${name}${suggestion(name, known)}; regions: ${regions.join(", ")}; ${mpregLine("status", stateDir)} lists the hubs`,
    );
  }
  const here = found.filter(({ state }) => states.includes(state));
  if (here.length === 0) {
    const line = mpregLine(`undrain ${name}`, stateDir);
    const back = found.some(({ state }) => state === "left")
      ? `; ${line} brings back hubs that have left`
      : ". A failed hub takes no command, and returns by itself once it runs and can be reached";
    throw usageError(`${name} is gone: ${found.map((hub) => `${hub.hub_id} ${hub.state}`).join(", ")}${back}`);
  }
  const rank = ["local", "regional", "global"];
  return here.sort((a, b) => rank.indexOf(a.tier) - rank.indexOf(b.tier) || a.hub_id.localeCompare(b.hub_id));
}

/** Like `hubsNamed`, but the name of a cluster leads to the command for clusters. */
export async function hubsOrAdvice(
  verb: string,
  instead: (cluster: string) => string,
  ...asked: Parameters<typeof hubsNamed>
): Promise<NamedHub[]> {
  const [target, name, stateDir] = asked;
  try {
    return await hubsNamed(...asked);
  } catch (error) {
    if (!(error instanceof CommandError) || error.exitCode !== EXIT.usage) throw error;
    const cluster = knownName(name, await namesOf(target, "cluster").catch(() => []));
    if (cluster === undefined) throw error;
    const line = mpregLine(instead(cluster), stateDir);
    throw usageError(`${cluster} is a cluster, and ${verb} takes a hub or a region. Run ${line}`);
  }
}

/** Resolves a region id in any letter case. An unknown id is returned unchanged, for the edge to reject. */
export function regionAt(target: Target, typed: string): Promise<string> {
  return nameAt(target, typed, ({ region }) => region);
}

/** Resolves a hub id in any letter case. */
export function hubAt(target: Target, typed: string): Promise<string> {
  return nameAt(target, typed, ({ hub_id }) => hub_id);
}

async function nameAt(target: Target, typed: string, nameOf: (hub: NamedHub) => string): Promise<string> {
  const name = typed.trim();
  // A name that already looks canonical needs no lookup.
  if (/^[a-z\d.-]+$/.test(name)) return name;
  const { hubs } = await callOk(target, ({ api }) => api.registry.status.$get());
  return knownName(name, hubs.map(nameOf)) ?? name;
}
