/** Shows on the platform that `resolveOverride` takes effect, because Cloudflare ignores an invalid one without an error. */
import { setTimeout as sleep } from "node:timers/promises";
import pLimit from "p-limit";
import { USER_AGENT } from "../../client/user-agent.ts";
import { FEED_PATH } from "../../hub-core/services/store/feed.ts";
import { callInZone } from "../../lib/proxy/relays.ts";
import { SitesNotReady } from "./site-step.ts";

export interface Proof {
  readonly relayHost: string;
  /** A proxied name in the zone whose own record leads to no server. */
  readonly nowhere: string;
  readonly edges: readonly string[];
  readonly peerKeys: readonly string[];
  readonly withinMs: number;
}

export interface CopyRecord {
  readonly name: string;
  readonly url: string;
}

const CALL_TIMEOUT_MS = 8_000;
const RECORDS_WITHIN_MS = 60_000;
const AT_ONCE = 10;
/** 0 stands for no answer. A failed handshake is not among these, because only a server can cause one. */
const NO_SERVER = [0, 521, 522, 523, 524, 530];

export function unproved(finding: string): SitesNotReady {
  return new SitesNotReady(
    [
      `${finding}. No visitor was moved. These keep the site's host without resolveOverride:`,
      "  a tunnel: run mpreg agent with tunnel: true beside each copy",
      "  DNS delivery: set delivery: dns and give each copy an http:// check, and run mpreg apply",
      "  host_header: endpoint, and one line in each copy's web server:",
      "    nginx: proxy_set_header Host $http_x_forwarded_host;",
      "    Caddy: header_up Host {header.X-Forwarded-Host}",
    ].join("\n"),
  );
}

/** A request for `nowhere` reaches a server only if its override works. Returns the records for which none did. */
export async function unprovedOf<R extends CopyRecord>(records: readonly R[], proof: Proof): Promise<R[]> {
  const { relayHost, nowhere, edges, withinMs } = proof;
  // The site script loses a flag that affects calls to other Workers, and must still reach its regions.
  let statuses: number[] = [];
  const reachesRegion = await eventually(withinMs, async () => {
    statuses = await Promise.all(edges.map((edge) => statusOf(proof, "POST", new URL(FEED_PATH, edge))));
    return statuses.includes(401);
  });
  if (!reachesRegion)
    throw unproved(
      statuses.some(Boolean)
        ? `a Worker at ${relayHost} reaches no region (${statuses.join(", ")}). Give the regions a url of their own`
        : `${relayHost} does not answer. Its certificate may need more time, or a rule of the zone blocks it`,
    );
  const proved = await pLimit(AT_ONCE).map(records, ({ name, url }) =>
    eventually(Math.min(withinMs, RECORDS_WITHIN_MS), async () => {
      const to = Object.assign(new URL("/", url), { hostname: nowhere });
      const [plain, overridden] = await Promise.all([statusOf(proof, "GET", to), statusOf(proof, "GET", to, name)]);
      return overridden !== plain && !NO_SERVER.includes(overridden);
    }),
  );
  return records.filter((_, i) => !proved[i]);
}

/** Sources differ on whether an override applies to a host that is not proxied. If not, checks would reach any of its servers. */
export async function overridesHost(host: string, records: readonly CopyRecord[], proof: Proof): Promise<boolean> {
  for (const { name, url } of records) {
    const to = Object.assign(new URL("/", url), { hostname: host });
    // The host's own records may name a dead server, so one lucky pair proves nothing.
    const pairs = Array.from({ length: AT_ONCE }, () =>
      Promise.all([statusOf(proof, "GET", to, proof.nowhere), statusOf(proof, "GET", to, name)]),
    );
    if ((await Promise.all(pairs)).every(([lost, found]) => lost !== found && !NO_SERVER.includes(found))) return true;
  }
  return false;
}

async function statusOf(
  { relayHost, peerKeys }: Proof,
  method: string,
  url: URL,
  resolveOverride?: string,
): Promise<number> {
  const call = { method, url: url.href, headers: { "user-agent": USER_AGENT }, resolveOverride };
  const answer = await callInZone(relayHost, call, peerKeys, AbortSignal.timeout(CALL_TIMEOUT_MS)).catch(() => null);
  await answer?.body?.cancel().catch(() => undefined);
  return answer?.status ?? 0;
}

export async function eventually(withinMs: number, holds: () => Promise<boolean>): Promise<boolean> {
  for (const deadline = Date.now() + withinMs; !(await holds()); await sleep(1_000))
    if (Date.now() >= deadline) return false;
  return true;
}
