/** The calls between edges and objects with which `mpreg verify` tests the platform. */
import type { HubId } from "../../hub-core/base/types.ts";
import type { Deployment } from "../deployment/index.ts";
import { PeerTokens } from "../links/index.ts";

/**
 * Names of the Durable Objects that `mpreg verify` experiments on. Each experiment has its own, so that they do not
 * disturb each other. Hub ids cannot contain `~`.
 */
export const SCRATCH_OBJECTS = {
  chain: "~chain",
  upgrade: "~upgrade",
  hibernation: "~hibernation",
  clock: "~clock",
  network: "~network",
} as const;

type Diagnostic = keyof typeof SCRATCH_OBJECTS | "location";

/**
 * Builds an internal request from an edge to a Durable Object. Clients cannot reach these paths, because edges pass on
 * only their requests for `/peer/…` and `/api/agent`.
 */
export function diagnosticRequest(kind: Diagnostic, init: RequestInit = {}): Request {
  return new Request(`https://hub/diagnostics/${kind}`, init);
}

export function isDiagnostic(request: Request, kind: Diagnostic): boolean {
  return new URL(request.url).pathname === `/diagnostics/${kind}`;
}

/** Ids used in the peer tokens of an experiment. They are not hub ids, so these tokens cannot open a real link. */
export const CALLER = "~caller";
export const CALLEE = "~callee";

export function diagnosticTokens(
  self: typeof CALLER | typeof CALLEE,
  { federation, region }: Pick<Deployment, "federation" | "region">,
  keys: readonly string[],
): PeerTokens {
  return new PeerTokens({ federation: federation.name, keys, self, region: region.id, tier: "local" });
}

export interface ChainStep {
  /** Depth of the invocation that receives this step. */
  readonly depth: number;
  /** How many more times the chain of test calls is resumed from an alarm, which resets its depth. */
  readonly alarms: number;
  /**
   * The other edge's URL, and the id of one of our hubs, from which that edge finds our address. Null if the test calls
   * stay in this deployment.
   */
  readonly remote: { readonly url: string; readonly replyTo: HubId } | null;
}

export interface ChainResult {
  /** The invocations that ran, from the one that answers to the end of the chain. */
  readonly invocations: number;
  readonly error: string | null;
}
