/** The private list of a folder's servers and keys. */
import { existsSync } from "node:fs";
import { formatError, parseNodeFile, type SecurityConfig } from "../../../hub-core/base/config/index.ts";
import { addressOf } from "../../../hub-core/base/network/endpoint-address.ts";
import { usageError } from "../../../infra/base/errors.ts";
import { CURRENT_ROSTER, ROSTER_FILE } from "../../../infra/base/layout.ts";
import { inProject } from "../../../infra/base/project-folder.ts";
import { readText, writeJson, writeWhole } from "../../../infra/base/runtime/files.ts";
import { joinFileOf, joinText, type Roster, type Server } from "./join-file.ts";

export async function readRoster(): Promise<Roster> {
  if (!existsSync(inProject(ROSTER_FILE)))
    throw usageError(`this is not the folder in which mpreg init --server ran. ${CURRENT_ROSTER}`);
  return rosterIn(await readText(inProject(ROSTER_FILE)));
}

export function rosterIn(text: string): Roster {
  try {
    const roster = JSON.parse(text) as Roster;
    if (roster.servers.length > 0 && roster.secrets.length > 0) return roster;
  } catch {
    // The parser's message could quote a key.
  }
  throw usageError(`${ROSTER_FILE} is damaged. It holds the servers' keys, so correct it or restore it from your copy`);
}

/** The reverse of `joinText`, for at least one file. A join file lacks the name of its place. */
export function rosterOf(files: readonly { readonly file: string; readonly text: string }[]): Roster {
  const all = files.map(({ file, text }): Roster => {
    const parsed = parseNodeFile(text, {});
    if (!parsed.ok) throw usageError(parsed.errors.map((error) => formatError(error, file)).join("\n"));
    const { hub, mesh, settings } = parsed.value;
    const { hubId: name, coordinates } = hub;
    if (!mesh || settings.security.secretKey === null) throw usageError(`${file} is not a join file`);
    if (file !== joinFileOf({ name }))
      throw usageError(`${file} is for ${name}, so rename it to ${joinFileOf({ name })}`);
    const server = { name, place: name, coordinates, address: addressOf(hub.address).host, key: mesh.serverKey };
    return {
      secrets: [settings.security.secretKey],
      first: hub.parent ?? name,
      ports: mesh.applicationPorts,
      servers: [server],
    };
  });
  const ports = [...new Set(all.flatMap((each) => each.ports))];
  return { ...(all[0] as Roster), ports, servers: all.flatMap(({ servers }) => servers) };
}

/** Also brings all join files up to date. */
export async function writeRoster(roster: Roster): Promise<void> {
  const texts = await Promise.all(roster.servers.map((server) => currentText(roster, server)));
  await writeJson(ROSTER_FILE, roster);
  for (const [i, server] of roster.servers.entries()) await writeWhole(joinFileOf(server), texts[i] as string);
}

async function currentText(roster: Roster, server: Server): Promise<string> {
  const file = joinFileOf(server);
  return joinText(roster, server, existsSync(file) ? await readText(file) : "");
}

/** Returns the key and the settings with which to sign tokens that the servers accept. */
export function signingOf(roster: Roster): { readonly key: string; readonly security: SecurityConfig } {
  const parsed = parseNodeFile(joinText(roster, roster.servers[0] as Server), {});
  if (!parsed.ok) throw usageError(parsed.errors.map((error) => formatError(error, ROSTER_FILE)).join("\n"));
  return { key: roster.secrets[0], security: parsed.value.settings.security };
}

export function survivalOf(servers: number): string {
  if (servers === 1) return "One server survives no failure. The site is down while the server is.";
  if (servers === 2)
    return "With two servers, the site survives the loss of either. Changes such as mpreg apply need both.";
  return `With ${servers} servers, any ${servers < 5 ? "one" : "two"} may fail. The site and changes such as mpreg apply keep working.`;
}
