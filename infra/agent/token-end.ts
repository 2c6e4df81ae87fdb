/** Warns about a token that is about to expire, because the agent could then no longer report. */

import { expiringFrom, LONGEST_WARNING_MS } from "../../hub-core/base/time/token-expiry.ts";
import type { DurationMs, Millis } from "../../hub-core/base/types.ts";
import { claimsOf } from "../base/token-claims.ts";
import { type AgentContext, type AgentPart, stopped } from "./part.ts";

const CHECK_EVERY_MS: DurationMs = 30_000;
const REPEAT_AFTER_MS: DurationMs = 86_400_000;
/** Covers the difference between this machine's clock and the hub's. */
const SWITCH_AHEAD_MS: DurationMs = 3_600_000;

interface TokenUse {
  /** False if the token comes from a file, which a job may renew. */
  readonly isFixed: boolean;
  /** The value of `--cluster` for a new token. Null if the agent only reads. */
  readonly cluster: string | null;
}

/** Logs a warning once a day, until the token is renewed. */
export function tokenWarnings({ token, namespace, log, stop }: AgentContext, use: TokenUse): AgentPart {
  let warnedAt: Millis | null = null;
  const check = async (): Promise<void> => {
    const current = await token().catch(() => null);
    const end = endOf(current ?? "");
    if (current === null || end === null) return;
    const now = Date.now();
    if (now < (use.isFixed ? end - LONGEST_WARNING_MS : reportedFrom(current))) {
      if (warnedAt !== null) log("token_renewed", `the token is now valid until ${new Date(end).toISOString()}`);
      warnedAt = null;
    } else if (warnedAt === null || Math.abs(now - warnedAt) >= REPEAT_AFTER_MS) {
      warnedAt = now;
      log("token_ends", warningOf(current, end, use, namespace));
    }
  };
  const run = async (): Promise<void> => {
    const timer = setInterval(check, CHECK_EVERY_MS);
    await Promise.all([check(), stopped(stop)]).finally(() => clearInterval(timer));
  };
  return { isReady: true, run };
}

function warningOf(token: string, end: Millis, { isFixed, cluster }: TokenUse, namespace: string | null): string {
  const effect = cluster
    ? "the cluster will lose its traffic soon after"
    : "the agent can then no longer read the catalog";
  // The new token must not allow more than the old one.
  const { services } = claimsOf(token) ?? {};
  const role = cluster ? `agent --cluster ${cluster}${services ? ` --service '${services}'` : ""}` : "viewer";
  const command = `npx --no-install mpreg token --role ${role}${namespace ? ` --namespace ${namespace}` : ""} --expires 90d`;
  const advice = isFixed ? "Use a token_file that is renewed, or a long-lived token" : "Write a new one into its file";
  return `the token expires at ${new Date(end).toISOString()}, and ${effect}. ${advice} (${command})`;
}

/** True if a socket should be opened again, because its hub would report a token that has already been replaced. */
export async function isSuperseded(used: string | null, token: AgentContext["token"]): Promise<boolean> {
  if (used === null || Date.now() < reportedFrom(used) - SWITCH_AHEAD_MS) return false;
  const current = await token().catch(() => null);
  return current !== null && current !== used && (endOf(current) ?? 0) > Date.now();
}

function reportedFrom(token: string): Millis {
  const { iat } = claimsOf(token) ?? {};
  return expiringFrom(iat === undefined ? null : iat * 1_000, endOf(token) ?? 0);
}

export function endOf(token: string): Millis | null {
  const { exp } = claimsOf(token) ?? {};
  return exp === undefined ? null : exp * 1_000;
}
