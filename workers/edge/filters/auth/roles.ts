/** The three roles, each with all permissions of the previous one, and the verbs that restrict a token to a part of its role. */
import type { SecurityConfig } from "../../../../hub-core/base/config/index.ts";

const ROLES = ["viewer", "operator", "admin"] as const;
export type Role = (typeof ROLES)[number];

/** `agent` stands beside the three roles. It may call only the routes that admit it. */
export type HeldRole = Role | "agent";

export function includes(held: Role, needed: Role): boolean {
  return ROLES.indexOf(held) >= ROLES.indexOf(needed);
}

type Aliases = Pick<SecurityConfig, "adminRoles" | "operatorRoles">;

/** The highest role in a token's `roles` claim, by its own name or a configured alias. */
export function highestRole(claim: unknown, aliases: Aliases): Role | null {
  const claimed = namesOf(claim);
  const aliased = aliasedRole(claim, aliases);
  return HIGHEST_FIRST.find((role) => role === aliased || claimed.has(role)) ?? null;
}

/** Like `highestRole`, but only the aliases count. */
export function aliasedRole(claim: unknown, { adminRoles, operatorRoles }: Aliases): Role | null {
  const claimed = namesOf(claim);
  if (adminRoles.some((name) => claimed.has(name))) return "admin";
  return operatorRoles.some((name) => claimed.has(name)) ? "operator" : null;
}

function namesOf(claim: unknown): ReadonlySet<unknown> {
  return new Set(typeof claim === "string" ? claim.split(/[\s,]+/) : Array.isArray(claim) ? claim : []);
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
