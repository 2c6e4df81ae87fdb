/** The input and the errors that all DNS providers share. */
import type { DurationMs } from "../../../hub-core/base/types.ts";
import type { DnsCall, DnsChange, DnsRecord } from "../../../hub-core/sites/dns/calls.ts";
import type { Reach } from "../../../lib/proxy/endpoint.ts";
import type { Connect } from "../../checks/connection-fault.ts";
import type { Env } from "../../deployment/env.ts";

export interface DnsAccess {
  readonly env: Pick<Env, "CLUSTERS" | "CLOUDFLARE_API_BASE_URL">;
  readonly reach: Reach;
  readonly connect: Connect;
}

export interface ProviderCall extends DnsAccess, Pick<DnsCall, "settings" | "host" | "timeoutMs"> {
  readonly signal: AbortSignal;
  /** For a host without records, a read then returns those of the wildcard that serves it, as a name server does. */
  readonly followsWildcard?: boolean;
}

export interface Provider {
  /** The name or address to which `read` and `change` connect. */
  serverOf(call: ProviderCall): string;
  /** Returns null if the provider cannot list records. */
  read(call: ProviderCall): Promise<DnsRecord[] | null>;
  change(call: ProviderCall, change: DnsChange): Promise<void>;
}

export const RECORD_TYPES = ["A", "AAAA", "CNAME"] as const;
/** Cloudflare refuses all calls for five minutes once its limit is exceeded. */
export const LIMITED_FOR_MS: DurationMs = 300_000;
export const PRIVATE_ADDRESS = "has a private address, which needs proxy.private_endpoints";

/** Viewers read its message. The message of any other error is withheld, because it may contain a secret URL. */
export class ProviderError extends Error {
  readonly retryAfterMs: DurationMs | undefined;

  constructor(message: string, retryAfterMs?: DurationMs) {
    super(message);
    this.retryAfterMs = retryAfterMs;
  }
}

export function isAlias({ type }: Pick<DnsRecord, "type">): boolean {
  return type === "CNAME";
}

/** The names that may be the host's zone, longest first. */
export function suffixesOf(host: string): string[] {
  const labels = host.replace("*.", "").split(".");
  return labels.slice(1).map((_, i) => labels.slice(i).join("."));
}
