/** Lists the addresses of a declared site that observers check, and how often. The hubs and the bill's estimate use it. */
import type { DurationMs } from "../../base/types.ts";
import type { Site } from "./declaration.ts";

export const MAX_OUTSIDE_URLS = 256;
export const MAX_ADDRESSES = 16;
/** `other` means that something else than the site has answered, without an error. */
export const OUTSIDE_STATES = ["served", "failing", "other"] as const;

/** Two regions can confirm a failure while a third is down. Each further one would only add to the bill. */
export const MAX_OBSERVERS = 3;
/** Names (RFC 2606) and addresses (RFC 5737, RFC 3849) of examples and tests. */
export const RESERVED =
  /(^|\.)(example(\.(com|net|org))?|test|invalid|localhost)$|^(192\.0\.2|198\.51\.100|203\.0\.113|127\.\d+\.\d+)\.\d+$|^\[(2001:db8:|::1\])/;

/** Two beats of `economy`. With two time-outs and two turns, a change is made within 45 s. */
export const PROBE_WITHIN_MS: DurationMs = 18_000;

const INTERVAL = { leastMs: 5_000, mostMs: 60_000 };

export function outsideEveryMs(healthCheckIntervalMs: DurationMs): DurationMs {
  return Math.min(INTERVAL.mostMs, Math.max(INTERVAL.leastMs, 2 * healthCheckIntervalMs));
}

export function urlsOf({
  hosts,
  delivery,
  outside_check: given,
}: Pick<Site, "hosts" | "delivery" | "outside_check">): string[] {
  // Only a site Worker answers the check.
  if (delivery === "dns") return [];
  if (typeof given === "string") return [new URL(given).origin];
  const named = given === false ? [] : hosts.filter((host) => !host.startsWith("*") && !RESERVED.test(host));
  return named.flatMap((host) => [`https://${host}`, `http://${host}`]);
}
