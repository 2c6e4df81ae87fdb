/** Finds a token's role in the claim that the configuration names. */
import type { SecurityConfig } from "../../../../hub-core/base/config/index.ts";
import { aliasedRole, type HeldRole, HIGHEST_FIRST, highestRole } from "./roles.ts";
import type { Signed } from "./signature.ts";

export type RoleRules = Pick<SecurityConfig, "adminRoles" | "operatorRoles" | "rolesClaim" | "roleMapping">;

/** The claims of RFC 7519 §4.1, and those of `mpreg token`. Providers add others, such as `azp`, `scope` or `email`. */
const OWN_CLAIMS = new Set("iss aud sub jti iat nbf exp roles verbs namespaces clusters services".split(" "));

export function roleOf({ claims, signer }: Signed, rules: RoleRules): HeldRole | null {
  const claim = claimAt(claims, rules.rolesClaim);
  // Only OAuth's scopes are separated by spaces. A group's name may contain them.
  const values =
    typeof claim === "string" && /^(scope|scp)$/.test(rules.rolesClaim) ? claim.split(" ") : [claim].flat();
  // The tokens of `mpreg token` have the claim `roles`, whatever the provider's tokens have.
  const isOwn = signer !== "provider" && (claim === undefined || rules.rolesClaim === "roles");
  // Without `clusters`, "agent" is an ordinary name, which a configuration may have given to another role.
  const isAgent = claims.clusters !== undefined && String(isOwn ? claims.roles : values) === "agent";
  if (isAgent && (isOwn || !hasMapping(rules))) return "agent";
  const mapped = HIGHEST_FIRST.find((role) => rules.roleMapping[role].some((value) => values.includes(value)));
  if (mapped) return mapped;
  // A provider's role that is called "admin" may be meant for any of the company's applications.
  const roleIn = isProviders({ claims, signer }) ? aliasedRole : highestRole;
  if (isOwn) return roleIn(claims.roles, rules);
  return hasMapping(rules) ? null : roleIn(values, rules);
}

function isProviders({ claims, signer }: Signed): boolean {
  return signer === "provider" || (signer === "issuer" && Object.keys(claims).some((name) => !OWN_CLAIMS.has(name)));
}

/** Explains why `roleOf` has found no role. */
export function whyNoRole(signed: Signed, rules: RoleRules): string {
  const { claims } = signed;
  const { rolesClaim } = rules;
  if (String(claims.roles) === "agent" && claims.clusters === undefined) return "an agent's needs the claim clusters";
  if (claimAt(claims, rolesClaim) !== undefined) {
    const expected =
      hasMapping(rules) || isProviders(signed)
        ? "in role_mapping. List those that grant a role in security.authorization.role_mapping"
        : "viewer, operator or admin, and there is no role_mapping";
    return `no value of its claim ${rolesClaim} is ${expected}`;
  }
  // Entra ID sends a reference instead of more than 200 groups.
  if (claimAt(claims._claim_names, rolesClaim) !== undefined || claims.hasgroups)
    return `the user has too many groups, so the provider left out the claim ${rolesClaim}. Have it send only the groups that are assigned to this application`;
  const others = namesIn(claims).filter((name) => /(roles|groups|permissions)$/i.test(name));
  const hint = others.length > 0 ? `. Set roles_claim to one that it has: ${others.slice(0, 5).join(", ")}` : "";
  return `it has no claim ${rolesClaim}${hint}`;
}

function hasMapping({ roleMapping }: RoleRules): boolean {
  return HIGHEST_FIRST.some((role) => roleMapping[role].length > 0);
}

/** A dot separates steps, but may also be part of a name, as in Auth0's `https://example.com/roles`. */
function claimAt(claims: unknown, path: string): unknown {
  return entriesOf(claims)
    .map(([name, value]) => {
      if (name === path) return value;
      return path.startsWith(`${name}.`) ? claimAt(value, path.slice(name.length + 1)) : undefined;
    })
    .find((value) => value !== undefined);
}

function namesIn(claims: unknown, depth = 3): string[] {
  if (depth === 0) return [];
  return entriesOf(claims).flatMap(([name, value]) => [
    name,
    ...namesIn(value, depth - 1).map((inner) => `${name}.${inner}`),
  ]);
}

function entriesOf(value: unknown): [string, unknown][] {
  return typeof value === "object" && value !== null && !Array.isArray(value) ? Object.entries(value) : [];
}
