/** Finds a server of this folder that answers, and signs a token for it. */
import { setTimeout as sleep } from "node:timers/promises";
import type { Target } from "../base/api.ts";
import { issueToken, type Role } from "../runtime/tokens.ts";
import { apiUrlOf, type Roster, type Server } from "../servers/join-file.ts";
import { acceptsWrites, bestServer, trustServers } from "../servers/reach.ts";
import { readRoster, signingOf } from "../servers/roster.ts";
import { regionNamed } from "./parse-name.ts";
import type { TargetOptions } from "./target.ts";

/** A command may directly follow the last `join`, or the loss of the leader. */
const ELECTION_MS = 5_000;
const POLL_MS = 250;

/** Null if `--url` names none of the servers. No other URL may get their token. */
export async function serversTarget({ url, region, token }: TargetOptions, role: Role): Promise<Target | null> {
  const roster = await readRoster();
  const names = roster.servers.map(({ name }) => name);
  const named = !url && region && regionNamed(region, names);
  const chosen = roster.servers.filter((each) => (url ? apiUrlOf(each) === url : !named || each.name === named));
  return chosen.length === 0 ? null : { ...(await targetAmong(roster, chosen, role)), ...(token && { token }) };
}

export async function targetAmong(roster: Roster, chosen: readonly Server[], role: Role): Promise<Target> {
  await trustServers(roster.secrets);
  const { key, security } = signingOf(roster);
  const request = { role, subject: process.env.USER ?? "mpreg", expiresInMs: security.tokenExpiryMs };
  const token = await issueToken(key, security, request);
  const servers = chosen.map(apiUrlOf);
  for (const until = performance.now() + ELECTION_MS; ; await sleep(POLL_MS)) {
    const best = await bestServer(servers);
    if (role === "viewer" || acceptsWrites(best) || performance.now() > until) return { url: best.url, token, servers };
  }
}
