/** Refuses changes that contradict the folder of `mpreg init --server`, which the hubs cannot see. */
import { resolve } from "node:path";
import type { Declaration } from "../../../client/sites.ts";
import { nodeAddressOf } from "../../../hub-core/base/network/endpoint-address.ts";
import type { Applied } from "../../../hub-core/sites/apply/answers.ts";
import { CommandError } from "../../base/errors.ts";
import { readText } from "../../runtime/files.ts";
import { readRoster } from "../../servers/roster.ts";
import { projectSites, SITES_FILE } from "../project.ts";

type Preview = () => Promise<Applied>;

/** A second file is usually meant as an addition, but an apply replaces the whole namespace. */
export async function refuseSecondFile(file: string, preview: Preview): Promise<void> {
  const main = projectSites();
  if (main === undefined || resolve(file) === resolve(main)) return;
  // The main file is not parsed, because this run may lack its variables.
  const words = (await readText(main)).toLowerCase().split(/[^\w.*-]+/);
  const { dropped_hosts = [] } = await preview();
  const lost = dropped_hosts.filter((host) => words.includes(host));
  if (lost.length > 0)
    throw new CommandError(
      `this file would replace all of ${main}, so ${lost.join(", ")} would answer 404. Nothing was changed. Move its lines into ${main}, give it another namespace, or add --force`,
    );
}

/** An earlier version names machines that were replaced or removed since. They may still run, with outdated data. */
export async function refuseFormerServers(preview: Preview, wanted?: Declaration): Promise<void> {
  const own = (await readRoster()).servers.map(({ address }) => address);
  const othersIn = (text: string | null): string[] =>
    (text?.split(/[\s",]+/) ?? []).flatMap((word) => nodeAddressOf(word) ?? []).filter((each) => !own.includes(each));
  if (wanted && othersIn(JSON.stringify(wanted)).length === 0) return;
  const fields = (await preview()).changes.flatMap((change) => change.fields);
  const present = fields.flatMap(({ from }) => othersIn(from));
  const former = fields.flatMap(({ to }) => othersIn(to)).find((each) => !present.includes(each));
  if (former)
    throw new CommandError(
      `visitors would go to ${former}, which is not among the servers of this folder. Nothing was changed. Apply a ${SITES_FILE} with the addresses of mpreg servers, or add --force`,
    );
}
