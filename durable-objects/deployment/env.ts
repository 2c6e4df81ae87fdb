/** Bindings, variables and secrets of a region's script. */
import type { SharedEnv } from "../../lib/env.ts";
import type { HubMethods } from "./hub-methods.ts";

export class DeploymentError extends Error {
  override readonly name = "DeploymentError";
}

export interface Env extends SharedEnv {
  readonly HUB: DurableObjectNamespace<HubMethods & Rpc.DurableObjectBranded>;
  /** The region that this deployment serves. */
  readonly MPREG_REGION: string;
  /**
   * Text of the federation file (YAML or JSON), or the JSON of a resolved `Federation`. Defaults to the federation
   * bundled with the code, because a large one exceeds the platform's limit of 5 KB per variable.
   */
  readonly MPREG_FEDERATION?: string;
  /** JSON map from region to the base URL of its edge. Overrides the federation file and advertised addresses. */
  readonly MPREG_REGION_URLS?: string;
  /** Comma-separated ids of the hubs to host here. Defaults to all hubs of the region. */
  readonly MPREG_HUBS?: string;
  /** Comma-separated ids of hubs that lost their storage, so that their stored state may be incomplete. */
  readonly MPREG_LOST_HUBS?: string;
  /** The URLs of a node's seeds, separated by spaces. Its hub founds no group before it knows them all. */
  readonly MPREG_SEED_URLS?: string;
  /** A node's `HubConfig.diskSince`. */
  readonly MPREG_DISK_SINCE?: string;
  /** When the local planet was last stopped on purpose. */
  readonly MPREG_STOPPED_AT?: string;
  /** Nodes only: the supervisor, which makes the checks from outside. */
  readonly OUTSIDE?: Pick<Fetcher, "fetch">;
  /** Nodes only: the `Validity` of the node's own certificate, in JSON. */
  readonly MPREG_CERTIFICATE?: string;
  /** Nodes only: `network.trusted_proxies`, with spaces between the entries. */
  readonly MPREG_TRUSTED_PROXIES?: string;
  /** The platform's per-client rate limiter. Without it, each isolate counts requests separately. */
  readonly CLIENT_RATE?: RateLimit;
  /** Holds the copy of the catalog from which new isolates route while no hub answers. */
  readonly EDGE_COPY?: Pick<KVNamespace, "get" | "put">;
  /** Static files of the web console. */
  readonly ASSETS?: Pick<Fetcher, "fetch">;
  /** Self-hosted only: the site processes of this machine, and the hosts of each namespace when this process started. */
  readonly SITES?: Pick<Fetcher, "fetch">;
  readonly SITE_HOSTS?: Readonly<Record<string, readonly string[]>>;
  /** The gateway's base URL for agents. A port alone means the host of the agent's edge. */
  readonly MPREG_TUNNEL_URL?: string;
  /** Replaces the address of Cloudflare's API for the DNS provider, as it does for wrangler. */
  readonly CLOUDFLARE_API_BASE_URL?: string;
  /** Which promotions, receivers and DNS providers hubs may call. Local federations set it. */
  readonly MPREG_OUTGOING_CALLS?: string;
  /** Caps the hubs' wire protocol version during a rolling update. */
  readonly MPREG_PROTOCOL_VERSION?: string;
  /** Build id reported by `GET /health`. A rollout waits until the new id appears there. */
  readonly MPREG_BUILD?: string;
  /** HS256 key for user tokens, used if the federation's `security` section has no key. */
  readonly JWT_SECRET_KEY?: string;
  /** Previous user token keys, one per line. Tokens signed with them stay valid until they expire. */
  readonly JWT_SECRET_KEY_PREVIOUS?: string;
}

/** Returns the string-valued entries of `env`. */
export function variables(env: Env): Record<string, string> {
  return Object.fromEntries(
    Object.entries(env).filter((entry): entry is [string, string] => typeof entry[1] === "string"),
  );
}

export function jsonVariable(name: string, text: string): Record<string, unknown> {
  try {
    const value: unknown = JSON.parse(text);
    if (typeof value === "object" && value !== null && !Array.isArray(value)) return value as Record<string, unknown>;
  } catch (error) {
    throw new DeploymentError(`${name} is not JSON`, { cause: error });
  }
  throw new DeploymentError(`${name} is not a JSON object`);
}
