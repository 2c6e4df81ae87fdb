/** Builds the caller identity that accompanies each request to a hub. */
import type { Caller } from "../../../../hub-core/hub/index.ts";
import type { User } from "./user-token.ts";

export function anyone(requestId: string, trace: string): Caller {
  return { subject: "", role: null, tokenId: null, issuedAt: null, requestId, trace };
}

/** `role` is the one that the token has after its limits. */
export function identified({ requestId, trace }: Caller, user: User, role: User["role"]): Caller {
  const { subject, tokenId, issuedAt, expiresAt, namespaces, clusters, services } = user;
  const caller = {
    subject,
    role,
    tokenId,
    issuedAt,
    requestId,
    trace,
    namespaces,
    ...(expiresAt !== undefined && { expiresAt }),
  };
  return clusters ? { ...caller, clusters, ...(services && { services }) } : caller;
}
