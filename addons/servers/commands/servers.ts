/** `mpreg servers`: lists and changes the servers of this folder. An interrupted change can be repeated. */

import { rm, writeFile } from "node:fs/promises";
import type { Command } from "commander";
import { parseDocument } from "yaml";
import { addressOf, isNodeEndpoint } from "../../../hub-core/base/network/endpoint-address.ts";
import { callOk, isTransient, type Target } from "../../../infra/base/api.ts";
import { CommandError, EXIT, usageError } from "../../../infra/base/errors.ts";
import { readText } from "../../../infra/base/runtime/files.ts";
import { freshKey } from "../../../infra/base/runtime/secrets.ts";
import { saveArchives } from "../../../infra/cli/commands/audit-archives.ts";
import { guardChange } from "../../../infra/cli/commands/preview.ts";
import { applyDeclaration, declarationIn } from "../../../infra/cli/commands/sites/apply.ts";
import { type Consent, guard } from "../../../infra/cli/guard.ts";
import { hideServerSecrets } from "../../../infra/cli/hide-secrets.ts";
import { print, progress } from "../../../infra/cli/output.ts";
import { separateNames } from "../../../infra/cli/parse-name.ts";
import { hasServers, SITES_FILE } from "../../../infra/cli/project.ts";
import { table } from "../../../infra/cli/table.ts";
import { jsonOption } from "../../../infra/cli/target.ts";
import { label } from "../../../infra/deploy/first-files.ts";
import { DEFAULT_STATE_DIR } from "../../../infra/local/federation-state.ts";
import { unknownEffect } from "../../../lib/losses.ts";
import { targetAmong } from "../cli/project-servers.ts";
import { apiUrlOf, joinFileOf, PORTS, type Roster, type Server } from "../deploy/join-file.ts";
import { acceptsWrites, closedPortText, hasClosedMesh, type Probe, probe, trustServers } from "../deploy/reach.ts";
import { readRoster, survivalOf, writeRoster } from "../deploy/roster.ts";
import { clustersOn, withAddress, withoutServer, withServer } from "../deploy/sites-text.ts";
import { authorityOf } from "../mesh/authority.ts";
import { joinSteps, wroteLine } from "./init-servers.ts";
import { applicationPort, freeAddress, withTypedServers } from "./parse-server.ts";
import {
  missingServersText,
  rebuildRoster,
  refuseOutdatedKeys,
  removedServers,
  viewerTarget,
} from "./roster-copies.ts";
import {
  admit,
  announceReplacement,
  exclude,
  guardMovingActive,
  refuseVoter,
  refuseWithoutQuorum,
  retire,
} from "./server-steps.ts";

const NEEDS_KEY = "If the servers have ever all run together, start them, and leave out --files-only";

interface Options extends Consent {
  readonly json?: boolean;
  readonly filesOnly?: boolean;
}

const APPLY = "Then run mpreg apply in this folder.";
const FORMER_KEY = "The former join file is an admin's key until you run mpreg rotate-key.";
const LAST_SERVER = "Run mpreg join on the last server with its new file, or it waits for the others after a reboot.";
const STALE_SEEDS = "If the servers have never all run together, run mpreg join on each with its new file.";

export function serversCommand(servers: Command): Command {
  const verb = (name: string, description: string): Command =>
    servers
      .command(name, { isDefault: name === "list" })
      .description(description)
      .addOption(jsonOption());
  verb("list", "List the servers with their state.").action(list);
  verb("add", "Add a server, and write its join file.")
    .argument("<place=address...>", "its city, airport or cloud region, and its public address")
    .action(add);
  verb("replace", "Replace a server's machine or disk.")
    .argument("<name[=address]>", "the server, and its new address if that changes")
    .argument("[address]", "the new address, as a separate word")
    .action(replace);
  verb("remove", "Take a server out of the site, of DNS and of the voters.")
    .argument("<name>", "the server's name or address")
    .option("--files-only", "change only the files in this folder; use it if the servers have never all run together")
    .action(remove);
  verb("ports", "Set the loopback ports that endpoints in the sites file may use.")
    .argument("<port...>", "the ports of all applications")
    .action(setPorts);
  verb("authority", "Print the certificate with which other programs trust the servers' API.").action(printAuthority);
  return servers;
}

async function printAuthority({ json }: Options): Promise<void> {
  const { secrets } = await readRoster();
  const authority = (await Promise.all(secrets.map((secret) => authorityOf(secret)))).join("\n");
  print(json, { authority }, () => authority);
}

async function list({ json }: Options): Promise<void> {
  if (!hasServers()) await rebuildRoster();
  const roster = await readRoster();
  await trustServers(roster.secrets);
  const probes = await Promise.all(roster.servers.map((server) => probe(apiUrlOf(server))));
  const asked = roster.servers.filter((_, i) => probes[i]?.health);
  const target = asked[0] && (await targetAmong(roster, asked, "viewer"));
  const status = target && (await callOk(target, ({ api }) => api.status.$get()));
  const isClosed = await Promise.all(roster.servers.map((server) => asked.includes(server) && hasClosedMesh(server)));
  const servers = roster.servers.map(({ name, place, address }, i) => {
    const found = probes[i] as Probe;
    // A lost quorum says more than the silent gossip that comes with it.
    const checks = found.health ? [found.health.checks.consensus_manager, ...Object.values(found.health.checks)] : [];
    const closed = isClosed[i] ? closedPortText(PORTS.mesh) : null;
    return {
      name,
      place,
      address,
      state: found.health?.draining ? "draining" : (found.health?.status ?? "unreachable"),
      votes: status?.consensus.global?.voters.includes(name) ?? false,
      version: found.health?.version ?? null,
      problem: found.health ? (checks.find((each) => each.status !== "healthy")?.details ?? closed) : found.fault,
    };
  });
  if (!probes.some(acceptsWrites)) process.exitCode = EXIT.failed;
  const rows = table(
    [
      { title: "server", value: ({ name }) => name },
      { title: "address", value: ({ address }) => address },
      { title: "state", value: ({ state }) => state },
      { title: "votes", value: ({ votes }) => (votes ? "yes" : "no") },
      { title: "version", value: ({ version }) => version },
    ],
    servers,
  );
  const problems = servers.flatMap(({ name, problem }) => (problem ? `${name}: ${problem}` : []));
  const voters = servers.filter(({ votes }) => votes).length;
  if (problems.length === 0 && voters < Math.min(servers.length, 3))
    problems.push("Not all servers vote yet. Stop none until they do.");
  const missing = target && (await missingServersText(roster, target));
  if (missing) problems.push(missing);
  if (isUnfounded(roster, probes))
    problems.push(
      `No server has the data, and ${roster.first} was removed. See "Lose all disks" in docs/sites/OWN-SITES.md`,
    );
  print(json, { servers }, () => `${rows}\n\n${problems.join("\n") || survivalOf(servers.length)}`);
}

/** Only the first server founds a federation (RAFT-36). */
function isUnfounded({ first, servers }: Roster, probes: readonly Probe[]): boolean {
  const isEmpty = ({ health }: Probe): boolean =>
    /global: not formed/.test(health?.checks.consensus_manager.details ?? "");
  return !servers.some(({ name }) => name === first) && probes.every(isEmpty);
}

async function add(typed: readonly string[], { json }: Options): Promise<void> {
  const { roster, sites } = await readFolder();
  const named = withTypedServers([], typed.join(" "));
  const present = roster.servers.filter((each) =>
    named.some(({ address, place }) => address === each.address && place === each.place),
  );
  // An interrupted run may have written the roster, but not yet the join files.
  if (present.length === named.length) {
    await writeRoster(roster);
    const lines = [...present.map(({ name }) => `${name} is already in this folder`), ...joinSteps(present), APPLY];
    return print(json, { files: present.map(joinFileOf), applied: false }, () => lines.join("\n"));
  }
  const servers = withTypedServers(roster.servers, typed.join(" "));
  await refuseOutdatedKeys(roster);
  const added = servers.slice(roster.servers.length);
  const text = added.reduce((before, server) => withServer(before, server, roster.servers), sites);
  if (text === sites) progress(`warning: no cluster was added to ${SITES_FILE}. Add one if the server runs a copy`);
  await declarationIn(SITES_FILE, text);
  // After a restore, only the hubs know of a removal.
  const removed = [...(roster.removed ?? []), ...(await removedServers(roster))];
  const returning = added.filter(({ name }) => removed.includes(name));
  for (const server of returning) await admit(await targetAmong(roster, roster.servers, "admin"), server);
  await writeFile(SITES_FILE, text);
  await writeRoster({ ...roster, servers });
  const rest = await applyIfPossible(roster, roster.servers, sites, text);
  const lines = [
    ...added.map(wroteLine),
    "Its copy gets no visitors until the server has joined. After 30 minutes, that is an incident.",
    survivalOf(servers.length),
    "",
    ...joinSteps(added),
    ...rest,
  ];
  if (!hasDns(text))
    lines.push(`Then add ${added.map(({ address }) => address).join(", ")} to the site's DNS records.`);
  print(json, { files: added.map(joinFileOf), applied: rest.length === 0 }, () => lines.join("\n"));
}

async function replace(typed: string, separate: string | undefined, { json, yes }: Options): Promise<void> {
  const { roster, sites } = await readFolder();
  const [name = "", address, ...more] = [...typed.split("="), ...(separate === undefined ? [] : [separate])];
  if (more.length > 0)
    throw usageError("expected NAME=ADDRESS. For another place, add the new server and then remove the old one");
  const former = serverNamed(name, roster);
  const others = roster.servers.filter((other) => other !== former);
  const server = { ...former, address: freeAddress(address ?? former.address, others), key: freshKey() };
  const text = withAddress(sites, former, server);
  await refuseOutdatedKeys(roster, former);
  await trustServers(roster.secrets);
  const isRunning = (await probe(apiUrlOf(former))).health !== null;
  if (text !== sites) {
    const moved = clustersOn(await declarationIn(SITES_FILE, sites), former);
    await guardMovingActive(await viewerTarget(roster), moved, isRunning, { yes });
  }
  if (isRunning) {
    if (others.length === 0)
      throw new CommandError(`only ${former.name} has the data. Add the new server first, and then remove this one`);
    await refuseWithoutQuorum(former, others);
    const target = await targetAmong(roster, others, "admin");
    await guardLeaving(target, sites, former, { yes });
    await retire(target, former);
  }
  await announceReplacement(former, others);
  await writeFile(SITES_FILE, text);
  await writeRoster({ ...roster, servers: roster.servers.map((each) => (each === former ? server : each)) });
  const rest = await applyIfPossible(roster, others, sites, text);
  const lines = [wroteLine(server), "", ...joinSteps([server]), ...rest];
  if (!hasDns(text) && server.address !== former.address)
    lines.push(`In the site's DNS records, replace ${former.address} with ${server.address}.`);
  // Until the steps above are done, visitors may still need the old machine.
  lines.push("", ...(server.address === former.address ? [FORMER_KEY] : farewell(former)));
  print(json, { files: [joinFileOf(server)], applied: rest.length === 0 }, () => lines.join("\n"));
}

async function remove(typed: string, { json, filesOnly, yes }: Options): Promise<void> {
  const { roster, sites } = await readFolder();
  const server = serverNamed(typed, roster);
  const servers = roster.servers.filter((other) => other !== server);
  if (servers.length === 0) throw usageError(`${server.name} is the only server. Add another one first`);
  const text = withoutServer(sites, server);
  if (filesOnly) {
    if (server.name === roster.first)
      throw usageError(`${server.name} founds the federation. Replace it, or run mpreg init in an empty folder`);
    const viewer = await viewerTarget(roster);
    if (viewer) await refuseVoter(viewer, server);
    else await guard([unknownEffect(`no server answers, so ${server.name} may have a vote`)], { yes }, NEEDS_KEY);
    await writeFile(SITES_FILE, text);
    await writeRoster({ ...roster, servers });
  } else {
    const target = await targetAmong(roster, servers, "admin");
    await refuseWithoutQuorum(server, servers);
    await guardLeaving(target, sites, server, { yes });
    await applyEdit(target, sites, text);
    await writeFile(SITES_FILE, text);
    await retire(target, server);
    await exclude(target, server);
    await writeRoster({ ...roster, servers, removed: [...new Set(roster.removed).add(server.name)] });
  }
  await rm(joinFileOf(server), { force: true });
  const lines = [
    `removed ${server.name}. ${survivalOf(servers.length)}`,
    ...(hasDns(text) ? [] : [`Delete ${server.address} from the site's DNS records, and wait for their TTL.`]),
    ...(filesOnly ? [STALE_SEEDS] : farewell(server)),
    ...(servers.length === 1 ? [LAST_SERVER] : []),
  ];
  print(json, { removed: server.name }, () => lines.join("\n"));
}

/** The clusters on a server stop serving when it leaves, and only its disk has its audit archive. */
async function guardLeaving(target: Target, sites: string, server: Server, consent: Consent): Promise<void> {
  const drain = clustersOn(await declarationIn(SITES_FILE, sites), server);
  if (drain.length > 0) await guardChange(target, { drain }, consent, [], "First add a server that runs a copy");
  await guard(
    await saveArchives(target, [server.name], DEFAULT_STATE_DIR),
    consent,
    `To save it, start ${server.name} again`,
  );
}

async function setPorts(typed: readonly string[], { json, yes }: Options): Promise<void> {
  const { roster, sites } = await readFolder();
  const ports = [...new Set(separateNames(typed.join()).map((port) => applicationPort(port, "port")))];
  const dropped = roster.ports.filter((port) => !ports.includes(port));
  const { services = [] } = await declarationIn(SITES_FILE, sites);
  const endpoints = services.flatMap(({ clusters = [] }) => clusters.flatMap((cluster) => cluster.endpoints));
  const urls = endpoints.map((each) => (typeof each === "string" ? each : each.url)).filter(isNodeEndpoint);
  const used = dropped.filter((port) => urls.some((url) => addressOf(url).port === port));
  if (used.length > 0)
    throw usageError(
      `${SITES_FILE} still uses port ${used.join(", ")}. Run mpreg servers ports ${[...used, ...ports].join(" ")}`,
    );
  const losses = dropped.length > 0 ? [`the sites will no longer reach port ${dropped.join(", ")}`] : [];
  await guard(losses, { yes }, `To keep all, run mpreg servers ports ${[...dropped, ...ports].join(" ")}`);
  await writeRoster({ ...roster, ports });
  const advice = "Copy the join files again, and run mpreg join on one server after the other.";
  print(json, { ports }, () => `the join files now allow ${ports.join(", ")}\n${advice}`);
}

async function readFolder(): Promise<{ roster: Roster; sites: string }> {
  const roster = await readRoster();
  if (roster.rotation !== undefined)
    throw new CommandError("the secret is being changed: run mpreg rotate-key to finish");
  await declarationIn(SITES_FILE);
  await hideServerSecrets();
  return { roster, sites: await readText(SITES_FILE) };
}

function serverNamed(typed: string, { servers }: Roster): Server {
  const wanted = typed
    .trim()
    .toLowerCase()
    .replace(/\.join$|^\[|\]$/g, "");
  const found = servers.find(({ name, address }) => name === label(wanted) || address === wanted);
  if (found) return found;
  throw usageError(`no server is named ${typed}. The servers are ${servers.map(({ name }) => name).join(", ")}`);
}

function hasDns(sites: string): boolean {
  return parseDocument(sites).has("dns");
}

function farewell({ address }: Server): string[] {
  return [`If the old machine at ${address} still runs, stop its node: systemctl disable --now mpreg`, FORMER_KEY];
}

/** The user's unfinished edits must not go live as a side effect, and a rollback must not be undone. */
async function applyEdit(target: Target, before: string, after: string): Promise<void> {
  const differs = async (text: string): Promise<boolean> =>
    (await applyDeclaration(target, await declarationIn(SITES_FILE, text), { dryRun: true })).changed;
  if (before === after) return;
  if ((await differs(before)) && (await differs(after)))
    throw new CommandError(`${SITES_FILE} has other changes that are not applied. Check them, and run mpreg apply`);
  const edited = await declarationIn(SITES_FILE, after);
  await applyDeclaration(target, edited, { stateDir: DEFAULT_STATE_DIR, overwrite: true });
}

/** A new machine may be what the others need for their quorum. Returns what is left for the user to do. */
async function applyIfPossible(
  roster: Roster,
  servers: readonly Server[],
  before: string,
  after: string,
): Promise<string[]> {
  if (servers.length === 0) return [APPLY];
  try {
    if (before !== after) await applyEdit(await targetAmong(roster, servers, "admin"), before, after);
    return [];
  } catch (error) {
    if (!(error instanceof CommandError)) throw error;
    progress(`warning: the change is written, but not applied: ${error.message}`);
    return isTransient(error) ? [STALE_SEEDS, APPLY] : [APPLY];
  }
}
