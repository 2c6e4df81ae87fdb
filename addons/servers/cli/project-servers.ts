/** Finds a server of this folder that answers, and signs a token for it. */
import { setTimeout as sleep } from "node:timers/promises";
import type { Target, TargetChoice } from "../../../infra/base/api.ts";
import { CommandError } from "../../../infra/base/errors.ts";
import { issueToken, type Role } from "../../../infra/base/runtime/tokens.ts";
import { progress } from "../../../infra/cli/output.ts";
import { regionNamed } from "../../../infra/cli/parse-name.ts";
import { apiUrlOf, PORTS, type Roster, type Server } from "../deploy/join-file.ts";
import { acceptsWrites, bestServer, closedPortText, hasClosedMesh, type Probe, trustServers } from "../deploy/reach.ts";
import { readRoster, signingOf } from "../deploy/roster.ts";

/** A command may directly follow the last `join`, or the loss of the leader. */
const ELECTION_MS = 5_000;
const POLL_MS = 250;

/** Null if `--url` names none of the servers. No other URL may get their token. */
export async function serversTarget({ url, region, token }: TargetChoice, role: Role): Promise<Target | null> {
  const roster = await readRoster();
  const names = roster.servers.map(({ name }) => name);
  const named = !url && region && regionNamed(region, names);
  const chosen = roster.servers.filter((each) => (url ? apiUrlOf(each) === url : !named || each.name === named));
  return chosen.length === 0 ? null : { ...(await targetAmong(roster, chosen, role)), ...(token && { token }) };
}

export async function targetAmong(roster: Roster, chosen: readonly Server[], role: Role): Promise<Target> {
  await trustServers(roster.secrets);
  const { key, security } = signingOf(roster);
  const request = { role, subject: process.env.USER || "mpreg", expiresInMs: security.tokenExpiryMs };
  const token = await issueToken(key, security, request);
  const servers = chosen.map(apiUrlOf);
  for (const until = performance.now() + ELECTION_MS; ; await sleep(POLL_MS)) {
    const best = await bestServer(servers);
    if (role === "viewer") warnIfBehind(best);
    if (role === "viewer" || acceptsWrites(best) || performance.now() > until) return { url: best.url, token, servers };
  }
}

/** Such a hub lists a working site as down, or lists no site. */
function warnIfBehind({ health }: Probe): void {
  if (
    health &&
    (!health.synced || /global: (this hub has no log|not formed)/.test(health.checks.consensus_manager.details))
  )
    progress(
      `warning: ${health.node_id} still waits for the data of other servers, so sites and clusters may be missing`,
    );
}

/** During a drain, the server in `region` passes its visitors to the others. */
export async function refuseClosedMesh(region: string): Promise<void> {
  const { servers } = await readRoster();
  const isClosed = await Promise.all(servers.map(hasClosedMesh));
  const closed = servers.find(({ name }, i) => isClosed[i] && name !== region);
  if (!closed) return;
  const text = `${closed.name} ${closedPortText(PORTS.mesh)}`;
  // If all are closed, the firewalls may admit only the servers.
  if (isClosed.every(Boolean)) return progress(`warning: ${text}`);
  throw new CommandError(`${text}, also to this machine. Nothing was changed`);
}
