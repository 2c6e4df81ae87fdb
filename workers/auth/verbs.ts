/** Verbs restrict a token to a subset of what its role allows. */
import { includes, type Role } from "./roles.ts";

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

const HIGHEST_FIRST: readonly Role[] = ["admin", "operator", "viewer"];

/** The effective role after applying `verbs`, so that hubs and the console only have to deal with roles. */
export function roleWithin(held: Role | null, verbs: readonly Verb[] | null): Role | null {
  if (held === null || verbs === null) return held;
  return HIGHEST_FIRST.find((role) => includes(held, role) && verbs.includes(verbOf(role))) ?? null;
}
