/** The three roles, each with all permissions of the previous one, and the verbs that restrict a token to a part of its role. */
import type { SecurityConfig } from "../../../../hub-core/base/config/index.ts";

const ROLES = ["viewer", "operator", "admin"] as const;
export type Role = (typeof ROLES)[number];

/** `agent` stands beside the three roles. It may call only the routes that admit it. */
export type HeldRole = Role | "agent";

export function includes(held: Role, needed: Role): boolean {
  return ROLES.indexOf(held) >= ROLES.indexOf(needed);
}

/** The highest role in a token's `roles` claim, or null. `names` holds the configured aliases for roles. */
export function highestRole(claim: unknown, names: Pick<SecurityConfig, "adminRoles" | "operatorRoles">): Role | null {
  const claimed = new Set(typeof claim === "string" ? claim.split(/[\s,]+/) : Array.isArray(claim) ? claim : []);
  if (claimed.has("admin") || names.adminRoles.some((name) => claimed.has(name))) return "admin";
  if (claimed.has("operator") || names.operatorRoles.some((name) => claimed.has(name))) return "operator";
  return claimed.has("viewer") ? "viewer" : null;
}

export const VERBS = ["read", "write", "admin"] as const;
export type Verb = (typeof VERBS)[number];

/** The verb needed for routes that require `role`. */
export function verbOf(role: Role): Verb {
  switch (role) {
    case "viewer":
      return "read";
    case "operator":
      return "write";
    case "admin":
      return "admin";
  }
}

export const HIGHEST_FIRST: readonly Role[] = ["admin", "operator", "viewer"];

/** The effective role after applying `verbs`, so that hubs and the console only have to deal with roles. */
export function roleWithin(held: HeldRole | null, verbs: readonly Verb[] | null): HeldRole | null {
  if (held === null || held === "agent" || verbs === null) return held;
  return HIGHEST_FIRST.find((role) => includes(held, role) && verbs.includes(verbOf(role))) ?? null;
}
