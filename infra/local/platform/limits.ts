/** Cloudflare's limits that workerd does not enforce. docs/internals/PLATFORM.md gives the source of each. */
export const LIMITS = {
  call_depth: 16,
  waiting_connections: 6,
  subrequests: 10_000,
  row_bytes: 2_000_000,
  wait_until_ms: 30_000,
  object_requests_per_second: 1_000,
  code_update_delay_ms: 300_000,
  memory_bytes: 128 * 2 ** 20,
} as const;

export const FREE_SUBREQUESTS = { fetch: 50, object: 1_000 } as const;

/**
 * `on` enforces the limits, and only logs an outside client without a `User-Agent`. `strict` refuses that client.
 * `network` is `strict`, and also behaves as Cloudflare's network does.
 */
export const LIMIT_MODES = ["on", "strict", "network", "off"] as const;

export type LimitMode = (typeof LIMIT_MODES)[number];

/** Passed to the wrapper as JSON, in the variable `PLATFORM`. */
export interface Enforcement {
  readonly isStrict: boolean;
  readonly hasNetwork: boolean;
  /** Set if objects keep the previous deployment for a while. */
  readonly previous?: {
    readonly until: number;
    /** The variables and secrets that had another value. Null marks one that did not exist. */
    readonly variables: Readonly<Record<string, string | null>>;
  };
}

let parsed: Enforcement | undefined;

export function enforcementOf(env: { readonly PLATFORM: string }): Enforcement {
  parsed ??= JSON.parse(env.PLATFORM) as Enforcement;
  return parsed;
}
