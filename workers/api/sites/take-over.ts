/** Reads the DNS records that an apply would hand to the hubs, so that a person can confirm it. */
import { reachOf } from "../../../durable-objects/deployment/index.ts";
import { callDns } from "../../../durable-objects/dns/index.ts";
import { answered, type Refusal, type Reply, refused } from "../../../hub-core/base/problem.ts";
import type { DurationMs } from "../../../hub-core/base/types.ts";
import type { TakenOver, TakeOver } from "../../../hub-core/sites/dns/answers.ts";
import { takenOverText } from "../../../hub-core/sites/dns/text.ts";
import type { HubContext } from "../../hub-client/index.ts";

const READ_WITHIN_MS: DurationMs = 5_000;
/** A Worker has six connections. */
const AT_ONCE = 5;

/** With `force`, a provider's failure leaves the records unknown. */
export async function readTakeOver(
  { env }: HubContext,
  { settings, hosts }: TakeOver,
  force: boolean,
): Promise<Reply<TakenOver[]>> {
  // Only workerd has this module, and Node loads the edge's code too.
  const { connect } = await import("cloudflare:sockets");
  const access = { env: env.checkEnv, reach: reachOf(env.deployment, env.checkEnv.CLUSTERS ?? null), connect };
  const taken: TakenOver[] = [];
  let fault: string | undefined;
  for (let at = 0; at < hosts.length; at += AT_ONCE) {
    const reads = hosts.slice(at, at + AT_ONCE).map(async ({ host, records: candidates }) => {
      const call = { settings, host, change: null, timeoutMs: READ_WITHIN_MS, followsWildcard: true };
      const outcome = fault ? null : await callDns(call, access);
      if (outcome?.kind === "failed") fault ??= `The records of ${host} cannot be read: ${outcome.detail}`;
      const records = outcome?.kind === "read" ? outcome.records : null;
      return { host, present: records?.map(({ type, value }) => ({ type, value })) ?? null, candidates };
    });
    taken.push(...(await Promise.all(reads)));
  }
  if (fault === undefined || force) return answered(taken);
  return refused(
    409,
    "dns_provider_failed",
    `${fault}. Nothing was changed. Correct the key dns, or apply the file with --force.`,
  );
}

export function unconfirmed(taken: readonly TakenOver[]): Refusal {
  const detail = `${taken.map(takenOverText).join(". ")}. Nothing was changed. To confirm this, add --take-over.`;
  return refused(409, "take_over_unconfirmed", detail, { take_over: taken });
}
