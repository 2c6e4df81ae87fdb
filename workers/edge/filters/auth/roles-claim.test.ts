import { expect, test } from "vitest";
import { type RoleRules, roleOf } from "./roles-claim.ts";

const roleMapping = { admin: [], operator: [], viewer: [] };
const RULES: RoleRules = { adminRoles: [], operatorRoles: [], rolesClaim: "roles", roleMapping };
const AGENT = { roles: ["agent"], clusters: ["a"] };

test("only a token with clusters and no other role is an agent's, so existing tokens keep their roles", () => {
  const withAlias = { ...RULES, operatorRoles: ["agent"] };
  expect(roleOf({ signer: "secret", claims: AGENT }, withAlias)).toBe("agent");
  expect(roleOf({ signer: "secret", claims: { roles: ["agent"] } }, withAlias)).toBe("operator");
  expect(roleOf({ signer: "secret", claims: { roles: ["agent"] } }, RULES)).toBeNull();
  expect(roleOf({ signer: "secret", claims: { ...AGENT, roles: ["agent", "viewer"] } }, RULES)).toBe("viewer");
});

test("with a mapping, a provider's group that is called agent grants nothing", () => {
  const mapped = { ...RULES, roleMapping: { ...roleMapping, viewer: ["staff"] } };
  expect(roleOf({ signer: "provider", claims: AGENT }, mapped)).toBeNull();
  expect(roleOf({ signer: "provider", claims: AGENT }, RULES)).toBe("agent");
});

const OF_PROVIDERS = ["azp", "client_id", "cid", "appid", "email", "tid", "auth_time", "scope"];

test.each(OF_PROVIDERS)("a token of the issuer with %s is an identity provider's", (name) => {
  const registered = { iss: "shop", aud: "mpreg", sub: "ada", jti: "1", iat: 1, nbf: 1, exp: 2 };
  const claims = { ...registered, roles: ["admin"], verbs: ["read"], namespaces: ["shop"] };
  const own = { signer: "issuer", claims } as const;
  const outside = { ...own, claims: { ...own.claims, [name]: "mpreg" } };
  const mapped = (admin: string[]): RoleRules => ({ ...RULES, roleMapping: { ...roleMapping, admin } });
  const all = [RULES, mapped(["platform"]), mapped(["admin"])];
  expect(all.map((rules) => roleOf(outside, rules))).toEqual([null, null, "admin"]);
  expect(all.map((rules) => roleOf(own, rules))).toEqual(["admin", "admin", "admin"]);
});
