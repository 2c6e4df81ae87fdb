/** `mpreg rotate-key`: generates a new local peer key. `--finish` retires the old one once all regions have the new. */
import { resolve } from "node:path";
import type { Command } from "commander";
import { CommandError } from "../../base/errors.ts";
import type { FederationState } from "../../local/federation-state.ts";
import { changePeerKey, fingerprintOf, loadSecrets } from "../../runtime/secrets.ts";
import { print } from "../output.ts";
import { mpregLine } from "../shell.ts";
import { jsonOption, localPlanet, stateDirOption } from "../target.ts";

interface RotateKeyOptions {
  readonly stateDir: string;
  readonly finish?: boolean;
  readonly json?: boolean;
}

export function rotateKeyCommand(command: Command): Command {
  return command
    .option("--finish", "stop accepting the previous key")
    .addOption(stateDirOption())
    .addOption(jsonOption())
    .action(rotateKey);
}

async function rotateKey({ stateDir, finish = false, json }: RotateKeyOptions): Promise<void> {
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
