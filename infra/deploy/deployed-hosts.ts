/** Remembers the hosts that were deployed from a state directory, so that `mpreg apply` can name the others. */
import { readdir } from "node:fs/promises";
import { join } from "node:path";
import type { Federation } from "../../hub-core/base/config/index.ts";
import { HostTable } from "../../hub-core/services/declaration/hosts.ts";
import { readDisposableJson, writeJson } from "../base/runtime/files.ts";

interface DeployedHosts {
  readonly edges: readonly (string | null)[];
  readonly hosts: readonly string[];
}

const recordOf = (stateDir: string, federation: string): string => join(stateDir, "deploy", federation, "hosts.json");

export function recordHosts({ name, regions }: Federation, hosts: readonly string[], stateDir: string): Promise<void> {
  const edges = regions.map(({ url }) => url && new URL(url).origin);
  return writeJson(recordOf(stateDir, name), { edges, hosts } satisfies DeployedHosts);
}

/** The hosts of the site script. Null if `edge` was not deployed from this directory. */
export async function deployedHosts(edge: string, stateDir: string): Promise<readonly string[] | null> {
  const names = await readdir(join(stateDir, "deploy")).catch(() => []);
  const records = await Promise.all(names.map((name) => readDisposableJson<DeployedHosts>(recordOf(stateDir, name))));
  return records.find((each) => each?.edges.includes(new URL(edge).origin))?.hosts ?? null;
}

/** Returns those of `hosts` that the site script lacks. Returns none if `edge` was not deployed from this directory. */
export async function undeployedHosts(hosts: readonly string[], edge: string, stateDir: string): Promise<string[]> {
  const known = await deployedHosts(edge, stateDir);
  if (known === null) return [];
  const deployed = new HostTable(known.map((host) => [host, true]));
  return hosts.filter((host) => !deployed.find(host));
}
