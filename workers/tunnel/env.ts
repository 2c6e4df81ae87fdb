/** Bindings, variables and secrets of a gateway. */
import type { Env } from "../../durable-objects/deployment/env.ts";

export interface TunnelEnv
  extends Pick<Env, "DISK" | "MPREG_PEER_KEY" | "MPREG_PEER_KEY_PREVIOUS" | "MPREG_SELF_HOSTED" | "MPREG_LOG_LEVEL"> {
  readonly TUNNEL: DurableObjectNamespace;
}
