import type { Namespaces } from "./namespaces.ts";
import type { Millis } from "./types.ts";

/** The caller as authenticated by the edge. */
export interface Caller {
  /** Empty for an anonymous caller. */
  readonly subject: string;
  readonly role: "agent" | "viewer" | "operator" | "admin" | null;
  /** The token's `jti` and `iat` claims, if present. */
  readonly tokenId: string | null;
  readonly issuedAt: Millis | null;
  readonly expiresAt?: Millis;
  /** Namespaces whose clusters and keys the caller may access. Absent for an anonymous caller. */
  readonly namespaces?: Namespaces;
  /** The clusters that a caller with the role `agent` may change. */
  readonly clusters?: readonly string[];
  /** The services that those clusters may offer. Absent if the token names none. */
  readonly services?: readonly string[];
  /** Set if `require_agent_tokens` keeps this token from standing in for an agent's. */
  readonly isNoAgent?: true;
  readonly requestId: string;
  /** W3C `traceparent`. */
  readonly trace: string | null;
}

/** The identity of a Worker that calls the entrypoint `Api` through a service binding. It takes the place of a token. */
export interface Binding {
  readonly subject: string;
  readonly role: "viewer" | "operator" | "admin";
  readonly namespaces: Namespaces;
}

/** Begins the subject of every binding, so that a binding cannot appear as a person in the audit log. */
export const BINDING_SUBJECT = "binding:";

/** Under overload, namespaces take turns, and within each of them its callers do (LOAD-2). */
export function flowOf(caller: Caller | null | undefined): readonly [namespaces: string, name: string] {
  return [caller?.namespaces?.join(" ") ?? "", caller?.subject || caller?.tokenId || ""];
}
