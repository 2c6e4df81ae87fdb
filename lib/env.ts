/** The bindings, variables and secrets that a region shares with the site Worker or the tunnels' gateway. */
import { bareKey } from "../hub-core/base/input/shared-key.ts";

export interface SharedEnv {
  /** Set if the hubs run neither on Cloudflare nor with its emulated limits. See `durable-objects/accept-socket.ts`. */
  readonly MPREG_SELF_HOSTED?: string;
  /** Self-hosted only: a writable directory on the hubs' storage disk. */
  readonly DISK?: Pick<Fetcher, "fetch">;
  /** Self-hosted only: the network through which the proxy reaches clusters. */
  readonly CLUSTERS?: Fetcher;
  /** Self-hosted only: the relay that can send any `Host` and TLS name. */
  readonly ORIGINS?: Pick<Fetcher, "fetch">;
  /** The gateway in which tunnels end. */
  readonly TUNNELS?: Pick<Fetcher, "fetch">;
  /** Self-hosted only: the same gateway, for WebSockets. */
  readonly TUNNEL_UPGRADES?: Pick<Fetcher, "fetch">;
  readonly MPREG_LOG_LEVEL?: string;
  /** HS256 key with which the hubs of a federation authenticate each other. */
  readonly MPREG_PEER_KEY: string;
  /** The previous peer key, set during a key rotation. */
  readonly MPREG_PEER_KEY_PREVIOUS?: string;
}

/**
 * Returns the peer keys, newest first. Without a key the deployment cannot connect to peers. The verbatim keys precede
 * the trimmed ones, because hubs of the first release do not trim keys and verify only the first two signatures.
 */
export function peerKeysOf(
  env: Partial<Pick<SharedEnv, "MPREG_PEER_KEY" | "MPREG_PEER_KEY_PREVIOUS">>,
): readonly string[] {
  const written = [env.MPREG_PEER_KEY, env.MPREG_PEER_KEY_PREVIOUS].filter((key): key is string => Boolean(key));
  return [...new Set([...written, ...written.map(bareKey)])];
}
