/** The calls between edges and objects with which `mpreg verify` tests the platform. */
import type { HubId } from "../../hub-core/common/types.ts";
import type { Deployment } from "../deployment/index.ts";
import { PeerTokens } from "../links/index.ts";

/** One object per experiment, so that a chain does not keep the hibernating object awake. No hub id contains `~`. */
export const SCRATCH_OBJECTS = { chain: "~chain", upgrade: "~upgrade", hibernation: "~hibernation" } as const;

type Diagnostic = keyof typeof SCRATCH_OBJECTS | "location";

/** Clients cannot reach these paths, because edges pass on only their requests for `/peer/…` and `/api/agent`. */
export function diagnosticRequest(kind: Diagnostic, init: RequestInit = {}): Request {
  return new Request(`https://hub/diagnostics/${kind}`, init);
}

export function isDiagnostic(request: Request, kind: Diagnostic): boolean {
  return new URL(request.url).pathname === `/diagnostics/${kind}`;
}

/** The two ends of an experiment. Their tokens are addressed to no hub, so they cannot open a link. */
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
  /** How many more times the chain continues from an alarm. */
  readonly alarms: number;
  /** The other edge, and a hub by which it finds this one. Null if the chain stays in this deployment. */
  readonly remote: { readonly url: string; readonly replyTo: HubId } | null;
}

export interface ChainResult {
  /** The invocations that ran, from the one that answers to the end of the chain. */
  readonly invocations: number;
  readonly error: string | null;
}
