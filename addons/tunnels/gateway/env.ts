/** Bindings, variables and secrets of a gateway. */
import type { SharedEnv } from "../../../lib/env.ts";

export interface TunnelEnv
  extends Pick<
    SharedEnv,
    "DISK" | "MPREG_PEER_KEY" | "MPREG_PEER_KEY_PREVIOUS" | "MPREG_SELF_HOSTED" | "MPREG_LOG_LEVEL"
  > {
  readonly TUNNEL: DurableObjectNamespace;
}
