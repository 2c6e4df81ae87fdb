/** Decides what a deployment changes in the site script, and uploads it if visitors would be served. */
import { fetchAsMpreg } from "../../client/user-agent.ts";
import type { Federation } from "../../hub-core/base/config/index.ts";
import { bareKey } from "../../hub-core/base/input/shared-key.ts";
import { NEWEST_VERSION } from "../../hub-core/base/wire/versions.ts";
import { FEED_PATH, type FeedAnswer, type FeedRequest } from "../../hub-core/services/store/feed.ts";
import { feedToken } from "../../lib/http/feed-token.ts";
import { NO_OVERRIDES, type Overrides } from "../../lib/proxy/overrides.ts";
import { PEER_KEY } from "./deployable.ts";
import { endingPreviousKeys } from "./previous-keys.ts";
import { secretValues } from "./secrets.ts";
import { type DeployedSiteScript, SITES, type SiteScript, writeSiteConfig } from "./site-script.ts";
import { wrangler } from "./wrangler.ts";

export interface SiteStep {
  readonly script: SiteScript;
  readonly change: "new" | "update" | "current";
  /** The hosts that the script has afterwards. */
  readonly hosts: readonly string[];
  /** False if no sites file was given. The deployed domains and routes then stay untouched. */
  readonly attach: boolean;
  readonly takenOver: readonly string[];
  readonly released: readonly string[];
  /** The hosts with `delivery: dns`, and those of them that did not have it at the last deployment. */
  readonly direct: readonly string[];
  readonly handedOver: readonly string[];
  /** Those of them that the script serves until then. */
  readonly detached: readonly string[];
  readonly setsKey: boolean;
  readonly overrides: Overrides;
}

/** The upload was not attempted, because it would break a site. */
export class SitesNotReady extends Error {}

type Environment = Readonly<Record<string, string | undefined>>;

const CALL_TIMEOUT_MS = 10_000;

/** `wanted` has the hosts of the sites files, or is null without any file. Returns null if no script is needed. */
export function siteStep(
  script: SiteScript,
  deployed: DeployedSiteScript | null,
  wanted: readonly string[] | null,
  renewSecrets: boolean,
  direct: readonly string[] = [],
): SiteStep | null {
  const before = deployed?.hosts ?? [];
  const hosts = wanted ?? before;
  // Without hosts the script gets no request, but it remembers which overrides are proved.
  if (deployed === null && hosts.length + direct.length === 0) return null;
  const setsKey = renewSecrets || !deployed?.secrets.includes(PEER_KEY);
  // wrangler attaches hosts after the upload, and may have failed in between. Given hosts are therefore always attached.
  const isCurrent = deployed?.build === script.build && wanted === null && !setsKey;
  return {
    script,
    change: deployed === null ? "new" : isCurrent ? "current" : "update",
    hosts,
    attach: wanted !== null,
    takenOver: hosts.filter((host) => !before.includes(host)),
    released: before.filter((host) => !hosts.includes(host) && !direct.includes(host)),
    direct,
    detached: direct.filter((host) => before.includes(host)),
    handedOver: direct.filter((host) => before.includes(host) || !deployed?.overrides.direct?.includes(host)),
    setsKey,
    overrides: deployed?.overrides ?? NO_OVERRIDES,
  };
}

/** Whether the deployed script serves the host as without `host_header`, so that the step changes its `Host`. */
export function servesUnrouted({ hosts, takenOver, overrides }: SiteStep, host: string): boolean {
  return hosts.includes(host) && !takenOver.includes(host) && !(host in overrides.zones);
}

/** Whether the step needs the peer key in the environment, to upload it or to ask a region for its sites. */
export function needsPeerKey({ setsKey, takenOver }: SiteStep): boolean {
  return setsKey || takenOver.length > 0;
}

export async function deploySiteScript(step: SiteStep, federation: Federation, env: Environment): Promise<void> {
  const { script, hosts, attach, setsKey, takenOver } = step;
  const keys = secretValues([PEER_KEY], env);
  if (needsPeerKey(step)) {
    const { rules = [] } = await feedOf(federation, Object.values(keys).map(bareKey));
    const applied = new Set(rules.flatMap(({ sites }) => sites.flatMap((site) => site.hosts)));
    const unknown = takenOver.filter((host) => !applied.has(host));
    if (unknown.length > 0)
      throw new SitesNotReady(
        `visitors of ${unknown.join(", ")} would get 404, because the federation has no such site yet. Run mpreg apply with the sites file first.`,
      );
  }
  await writeSiteConfig(script, hosts, attach, step.overrides);
  await wrangler(script.tool, SITES, ["deploy"], setsKey ? await endingPreviousKeys(script.tool, SITES, keys) : {});
}

export async function askFeed(url: string, peerKeys: readonly string[]): Promise<Response> {
  const request: FeedRequest = { protocol_version: NEWEST_VERSION, rules_digest: null, digests: [], unreachable: [] };
  return fetchAsMpreg(new URL(FEED_PATH, url), {
    method: "POST",
    headers: { authorization: `Bearer ${await feedToken(peerKeys)}`, "content-type": "application/json" },
    body: JSON.stringify(request),
    signal: AbortSignal.timeout(CALL_TIMEOUT_MS),
  });
}

/** Asks as the site script will, which also proves that the regions accept its key. */
export async function feedOf({ regions }: Federation, peerKeys: readonly string[]): Promise<FeedAnswer> {
  const failures: string[] = [];
  for (const { id, url } of regions) {
    try {
      const response = await askFeed(url ?? "", peerKeys);
      if (!response.ok) throw new Error(REFUSALS[response.status] ?? `answers ${response.status}`);
      return (await response.json()) as FeedAnswer;
    } catch (error) {
      failures.push(`  ${id}: ${(error as Error).message}`);
    }
  }
  throw new SitesNotReady(["no region would tell the site script where to send visitors:", ...failures].join("\n"));
}

const REFUSALS: Readonly<Record<number, string>> = {
  401: `refuses this ${PEER_KEY}. Export the key that the regions have`,
  404: "runs a build without sites. Update it first",
};
