/**
 * `mpreg rotate-key`: changes the signing secret of a folder's servers. For a local planet, it generates a new peer key,
 * and `--finish` retires the old one once all regions have the new.
 */

import { resolve } from "node:path";
import type { Command } from "commander";
import { CommandError, usageError } from "../../../infra/base/errors.ts";
import { changePeerKey, fingerprintOf, loadSecrets } from "../../../infra/base/runtime/secrets.ts";
import { mustRead, orUnknown } from "../../../infra/cli/commands/look-up.ts";
import { type Consent, guard } from "../../../infra/cli/guard.ts";
import { hideServerSecrets } from "../../../infra/cli/hide-secrets.ts";
import { print, progress } from "../../../infra/cli/output.ts";
import { mpregLine } from "../../../infra/cli/shell.ts";
import { someOf } from "../../../infra/cli/table.ts";
import { addressesServers, jsonOption, localPlanet, stateDirOption } from "../../../infra/cli/target.ts";
import type { FederationState } from "../../../infra/local/federation-state.ts";
import { unknownEffect } from "../../../lib/losses.ts";
import { PORTS, type Roster } from "../deploy/join-file.ts";
import { readRoster, writeRoster } from "../deploy/roster.ts";
import { type Keyring, rotateSecret } from "../mesh/rotation.ts";
import { refuseOutdated, viewerTarget } from "./roster-copies.ts";

interface RotateKeyOptions extends Consent {
  readonly stateDir: string;
  readonly finish?: boolean;
  readonly json?: boolean;
}

export function rotateKeyCommand(command: Command): Command {
  return command
    .option("--finish", "make a local planet stop accepting the previous key")
    .addOption(stateDirOption())
    .addOption(jsonOption())
    .action(async (options: RotateKeyOptions) =>
      ((await addressesServers(options)) ? rotateServers : rotatePlanet)(options),
    );
}

async function rotateServers({ finish, json, yes }: RotateKeyOptions): Promise<void> {
  const roster = await readRoster();
  const isResumed = roster.rotation !== undefined;
  if (finish && !isResumed)
    throw usageError("there is nothing to finish. For servers, mpreg rotate-key does all steps");
  await hideServerSecrets();
  if (!isResumed) {
    await refuseOutdated(roster);
    await guard(await orUnknown(lockedOut(roster)), { yes });
  }
  const servers = roster.servers.map((server) => ({ ...server, port: PORTS.mesh }));
  const save = async (keyring: Keyring): Promise<void> =>
    writeRoster({ ...(await readRoster()), ...keyring } as Roster);
  const missed = await rotateSecret(roster, { servers, save, progress });
  const lines = [
    "The secret has changed, and the join files are rewritten. Renew your copy of this folder, and the tokens that you have issued.",
    "An earlier copy can still fetch the new secret. If one has leaked, run mpreg servers replace and join for each server, and then this command.",
    ...missed.map(
      (name) =>
        `${name} did not answer. It keeps the old secret until it reaches another server, and then changes by itself.`,
    ),
    ...(isResumed
      ? ["This finished an interrupted change. If a secret has leaked since that began, run the command again."]
      : []),
  ];
  print(json, { servers_missed: missed, resumed: isResumed }, () => lines.join("\n"));
}

/** Heartbeats need a token, and the old secret has signed it. */
async function lockedOut(roster: Roster): Promise<string[]> {
  const target = await viewerTarget(roster);
  if (target === null) return [unknownEffect("no server answers")];
  const query = { limit: "1000" };
  const page = await mustRead(target, ({ api }) => api.clusters.$get({ query }));
  const ids = page.clusters.flatMap(({ cluster_id, ttl_ms, declared }) => (ttl_ms && !declared ? cluster_id : []));
  return ids.length > 0
    ? [`the heartbeats of ${someOf(ids)} would be refused until their senders have new tokens`]
    : [];
}

async function rotatePlanet({ stateDir, finish = false, json }: RotateKeyOptions): Promise<void> {
  const { regions } = await localPlanet(stateDir);
  const restart = ["kill", "start"].map((action) => mpregLine(`chaos ${action} REGION`, stateDir)).join(" && ");
  const advice = (ids: readonly string[]): string =>
    `restart the regions one by one to load the keys: ${restart}, for ${ids.join(", ")}`;
  const behind = finish ? await withoutKey(regions, stateDir) : [];
  if (behind.length > 0)
    throw new CommandError(`${behind.join(", ")} would be locked out without the new key\n${advice(behind)}`);
  const changed = await changePeerKey(resolve(stateDir), finish);
  const ids = regions.map(({ region }) => region);
  const next = finish
    ? []
    : [`when all regions have the new key, run ${mpregLine("rotate-key --finish", stateDir)} and restart them again`];
  const lines = [advice(ids), ...next];
  if (changed === null)
    throw new CommandError(["the previous rotation is not finished, so no new key was generated", ...lines].join("\n"));
  print(json, { regions_to_restart: ids, previous_accepted: !finish }, () => lines.join("\n"));
}

/** Running regions that do not use the current peer key yet. */
async function withoutKey(regions: FederationState["regions"], stateDir: string): Promise<string[]> {
  const mark = fingerprintOf((await loadSecrets(resolve(stateDir))).peerKey);
  return regions.filter(({ state, peer_key }) => state !== "stopped" && peer_key !== mark).map(({ region }) => region);
}
