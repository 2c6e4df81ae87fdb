/** A roster has copies, at colleagues and in backups. Notices one that is outdated, and rebuilds one that is lost. */
import { readdir } from "node:fs/promises";
import { callOk, type Target } from "../../../infra/base/api.ts";
import { CommandError } from "../../../infra/base/errors.ts";
import { CURRENT_ROSTER, ROSTER_FILE } from "../../../infra/base/layout.ts";
import { readText } from "../../../infra/base/runtime/files.ts";
import { decidedStates } from "../../../infra/cli/commands/catalog/regions.ts";
import { hideAndReport } from "../../../infra/cli/hide-secrets.ts";
import { progress } from "../../../infra/cli/output.ts";
import { targetAmong } from "../cli/project-servers.ts";
import { PORTS, type Roster, type Server } from "../deploy/join-file.ts";
import { rosterOf, writeRoster } from "../deploy/roster.ts";
import { missedOrder } from "../mesh/key-orders.ts";

/** The orders that the nodes keep show the last change of the secret, and which keys belong to replaced machines. */
async function keptOrders({ servers }: Roster): Promise<{ secret: string | undefined; replaced: Server[] }> {
  const asked = servers.flatMap((server) =>
    servers.map(async ({ address }) => {
      const order = await missedOrder({ address, port: PORTS.mesh, key: server.key }).catch(() => null);
      return order ? [{ ...order, server }] : [];
    }),
  );
  const orders = (await Promise.all(asked)).flat().sort((a, b) => b.generation - a.generation);
  return {
    secret: orders.find(({ isReplaced }) => !isReplaced)?.secrets[0],
    replaced: orders.flatMap(({ isReplaced, server }) => (isReplaced ? server : [])),
  };
}

function outdated(reason: string): string {
  return `this folder is outdated, because ${reason}. ${CURRENT_ROSTER}`;
}

/** An interrupted command may already have announced the replacement of `replacing`. */
export async function refuseOutdatedKeys(roster: Roster, replacing?: Server): Promise<void> {
  const { secret, replaced } = await keptOrders(roster);
  // A node that was down during the last change still keeps the order before it.
  if (secret && !roster.secrets.includes(secret) && !(await viewerTarget(roster)))
    throw new CommandError(outdated("the secret has changed"));
  const former = replaced.find((server) => server !== replacing);
  if (former) throw new CommandError(outdated(`${former.name} was replaced`));
}

/** Null if no server answers. */
export function viewerTarget(roster: Roster): Promise<Target | null> {
  return targetAmong(roster, roster.servers, "viewer").catch(() => null);
}

async function removedAt(target: Target): Promise<string[]> {
  // Without a log, nothing is decided.
  const states = await decidedStates(target).catch(() => []);
  return [...states].flatMap(([name, state]) => (state === "removed" ? name : []));
}

/** Empty if no server answers. */
export async function removedServers(roster: Roster): Promise<string[]> {
  const target = await viewerTarget(roster);
  return target ? removedAt(target) : [];
}

/** Null if the roster has every server that the hubs know in one of these states. */
export async function missingServersText(
  { servers }: Roster,
  target: Target,
  states = ["alive", "suspect", "failed"],
): Promise<string | null> {
  const { hubs } = await callOk(target, ({ api }) => api.registry.status.$get());
  const known = [...servers.map(({ name }) => name), ...(await removedAt(target))];
  const missing = hubs.filter(
    ({ hub_id, tier, state }) => tier !== "local" && states.includes(state) && !known.includes(hub_id),
  );
  if (missing.length === 0) return null;
  const dead = missing.find(({ state }) => state === "failed")?.hub_id;
  const text = outdated(`it lacks ${missing.map(({ hub_id }) => hub_id).join(", ")}`);
  return dead ? `${text}. If ${dead} is gone for good, run mpreg hubs remove ${dead}` : text;
}

/** A server that the roster lacks would never get the new secret. */
export async function refuseOutdated(roster: Roster): Promise<void> {
  await refuseOutdatedKeys(roster);
  const target = await viewerTarget(roster);
  const text = target && (await missingServersText(roster, target));
  if (text) throw new CommandError(text);
}

/** Does nothing in a folder without join files. */
export async function rebuildRoster(): Promise<void> {
  const files = (await readdir(".")).filter((name) => name.endsWith(".join")).sort();
  if (files.length === 0) return;
  const found = rosterOf(await Promise.all(files.map(async (file) => ({ file, text: await readText(file) }))));
  // An installed join file keeps the secret that it was written with.
  const { secret = found.secrets[0], replaced } = await keptOrders(found);
  if (replaced[0]) throw new CommandError(outdated(`${replaced[0].name} was replaced`));
  const roster: Roster = { ...found, secrets: [secret] };
  const target = await targetAmong(roster, roster.servers, "viewer");
  // Nobody can fetch the file of a dead server.
  const text = await missingServersText(roster, target, ["alive"]);
  if (text) throw new CommandError(text);
  await hideAndReport("servers");
  await writeRoster(roster);
  progress(`wrote ${ROSTER_FILE} from the join files`);
}
