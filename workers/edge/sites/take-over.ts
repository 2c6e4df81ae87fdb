/** Reads the DNS records that an apply would hand to the hubs, so that a person can confirm it. */

import { reachOf } from "../../../durable-objects/deployment/index.ts";
import { callDns } from "../../../durable-objects/sites/dns/index.ts";
import { answered, type Refusal, type Reply, refused } from "../../../hub-core/base/problem.ts";
import type { DurationMs } from "../../../hub-core/base/types.ts";
import type { TakenOver, TakeOver } from "../../../hub-core/sites/dns/answers.ts";
import { takenOverText } from "../../../hub-core/sites/dns/text.ts";
import { withDeadline } from "../../../lib/deadline.ts";
import type { HubContext } from "../hub-client/index.ts";

const READ_WITHIN_MS: DurationMs = 5_000;
/** A Worker has six connections. */
const AT_ONCE = 5;

/** With `force`, a provider's failure leaves the records unknown. So does a provider that may not be called. */
export async function readTakeOver(
  { env }: HubContext,
  { settings, hosts, uncertified = [] }: TakeOver,
  force: boolean,
): Promise<Reply<TakenOver[]>> {
  // Only workerd has this module, and Node loads the edge's code too.
  const { connect } = await import("cloudflare:sockets");
  const access = { env: env.checkEnv, reach: reachOf(env.deployment, env.checkEnv.CLUSTERS ?? null), connect };
  const taken: TakenOver[] = [];
  const blocked: string[] = [];
  let fault: string | undefined;
  for (let at = 0; at < hosts.length; at += AT_ONCE) {
    const reads = hosts.slice(at, at + AT_ONCE).map(async ({ host, records: candidates }) => {
      const call = { settings, host, change: null, timeoutMs: READ_WITHIN_MS, followsWildcard: true };
      const outcome = fault ? null : await callDns(call, access);
      if (outcome?.kind === "failed" && !outcome.isWithheld)
        fault ??= `The records of ${host} cannot be read: ${outcome.detail}`;
      const records = outcome?.kind === "read" ? outcome.records : null;
      const isProxied = records?.some(({ attributes }) => attributes?.proxied === true);
      const moves = !records?.some(({ value }) => candidates.some((each) => each.value === value));
      if (!force && isProxied && moves && uncertified.includes(host) && (await redirectsChallenges(host)))
        blocked.push(host);
      return { host, present: records?.map(({ type, value }) => ({ type, value })) ?? null, candidates };
    });
    taken.push(...(await Promise.all(reads)));
  }
  if (blocked.length > 0)
    return refused(
      409,
      "site_unserved",
      `Cloudflare redirects certificate challenges for ${blocked.join(", ")} to https, so the nodes could never get their first certificate. Nothing was changed. Turn off Always Use HTTPS until they have it. If they have one of yours, add --force.`,
    );
  if (fault === undefined || force) return answered(taken);
  return refused(
    409,
    "dns_provider_failed",
    `${fault}. Nothing was changed. Correct the key dns, or apply the file with --force.`,
  );
}

/** A redirect of the old server has passed Cloudflare's cache, and ends with the move. */
async function redirectsChallenges(host: string): Promise<boolean> {
  const page = `//${host}/.well-known/acme-challenge/${crypto.randomUUID()}`;
  return withDeadline(READ_WITHIN_MS, async (signal) => {
    const { headers, body } = await fetch(`http:${page}`, { redirect: "manual", signal });
    await body?.cancel();
    return headers.get("location") === `https:${page}` && !headers.has("cf-cache-status");
  }).catch(() => false);
}

export function unconfirmed(taken: readonly TakenOver[]): Refusal {
  const detail = `${taken.map(takenOverText).join(". ")}. Nothing was changed. To confirm this, add --take-over.`;
  return refused(409, "take_over_unconfirmed", detail, { take_over: taken });
}
