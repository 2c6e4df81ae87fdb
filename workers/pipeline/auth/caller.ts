/** Builds the caller identity that accompanies each request to a hub. */
import type { Caller } from "../../../hub-core/hub/index.ts";
import type { User } from "./user-token.ts";

export function anyone(requestId: string, trace: string): Caller {
  return { subject: "", role: null, tokenId: null, issuedAt: null, requestId, trace };
}

export function identified(
  before: Caller,
  { subject, role, tokenId, issuedAt, expiresAt, namespaces, clusters, services }: User,
): Caller {
  const limits = { namespaces, ...(clusters && { clusters }), ...(services && { services }) };
  return { ...before, subject, role, tokenId, issuedAt, expiresAt, ...limits };
}
