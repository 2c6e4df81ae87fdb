/** Authenticates a request and checks the caller's permission for the route. */
import type { OpenPath } from "../../../../hub-core/base/config/index.ts";
import type { Problem } from "../../../../hub-core/base/problem.ts";
import { bearerToken, credentialOf, TOKEN_HEADER } from "../../../../lib/http/bearer-token.ts";
import { type Awaitable, andThen } from "../../../base/awaitable.ts";
import type { Call } from "../edge-env.ts";
import type { HttpProblem } from "../http/index.ts";
import { bindingRefusal } from "./binding.ts";
import { identified } from "./caller.ts";
import { refuseRemoteWhenAuthIsOff } from "./off.ts";
import { includes, type Role, roleWithin, verbOf } from "./roles.ts";
import { type Identified, identify, type User } from "./user-token.ts";

/**
 * The scope of a route's writes. `federation` requires a token that is not limited to namespaces. With `namespace`, the
 * route and the hub check the token's namespaces themselves. `agent` is the same, and also admits the role `agent`,
 * whose clusters the hub checks.
 */
export type Reach = "federation" | "namespace" | "agent";

/**
 * Sets `c.env.caller` from the request's token or binding. Returns null if the caller has `role`. `closed` is the entry
 * that `authorization.open` lacks for this route.
 */
export function authorize(
  c: Call,
  role: Role,
  reach: Reach = "federation",
  closed?: OpenPath,
): Awaitable<HttpProblem | null> {
  const { env, req } = c;
  const { security } = env.deployment.federation.settings;
  if (env.binding) {
    const who: User = { ok: true, ...env.binding, verbs: null, tokenId: null, issuedAt: null };
    return bindingRefusal(env.binding, security)?.problem ?? admit(c, who, role, reach);
  }
  if (security.method === "none") {
    const stranger = refuseRemoteWhenAuthIsOff(env, req.url, req.header("origin"), role !== "viewer");
    if (!stranger) env.caller = { ...env.caller, role: "admin" };
    return stranger;
  }
  const token = bearerToken(credentialOf(req));
  if (token === null) {
    const forAgents = reach === "agent" && role === "operator" ? ". An agent needs only --role agent --cluster ID" : "";
    const toOpen = closed ? `. To let anybody call this path, list ${closed} in security.authorization.open` : "";
    const header = req.header(TOKEN_HEADER) === undefined ? "Authorization" : TOKEN_HEADER;
    const detail = `send a token with the role ${role} as ${header}: Bearer … (mpreg token --role ${role} prints one)${forAgents}${toOpen}`;
    return challenge({ status: 401, code: "unauthenticated", detail });
  }
  return andThen(identify(token, env.tokenKeys, security), (who) => admit(c, who, role, reach));
}

function admit({ env, req }: Call, who: Identified, role: Role, reach: Reach): Awaitable<HttpProblem | null> {
  const { security } = env.deployment.federation.settings;
  if (!who.ok && who.isAway)
    return { status: 503, code: "issuer_unreachable", detail: who.reason, headers: { "retry-after": "5" } };
  if (!who.ok) return challenge({ status: 401, code: "unauthenticated", detail: who.reason }, "invalid_token");
  const held = security.rbacEnabled || env.binding || who.role === "agent" ? who.role : "admin";
  const lacking = missingPermission(who, held, role, reach, env.binding ? "binding" : "token");
  env.caller = identified(env.caller, who, roleWithin(held, who.verbs));
  if (security.requiresAgentTokens && held !== "agent") env.caller = { ...env.caller, isNoAgent: true };
  if (!lacking) return null;
  const problem = challenge({ status: 403, code: "forbidden", detail: lacking }, "insufficient_scope");
  if (role !== "admin") return problem;
  return env.hubs
    .ask({ kind: "audit-note", action: "refused", target: `${req.method} ${req.path}` })
    .then(() => problem);
}

function missingPermission(user: User, held: User["role"], needed: Role, reach: Reach, holder: string): string | null {
  const { whyNoRole, verbs, namespaces } = user;
  if (held === null) return `this needs the role ${needed}; the token has none, because ${whyNoRole}`;
  if (held === "agent" ? reach !== "agent" : !includes(held, needed))
    return `this needs the role ${needed}; the ${holder} has ${held}`;
  const verb = verbOf(needed);
  if (verbs?.includes(verb) === false)
    return `this needs the verb ${verb}; the token is limited to ${verbs.join(", ") || "none"}`;
  if (namespaces === null || needed === "viewer" || reach !== "federation") return null;
  return `this concerns the whole federation; the ${holder} is limited to the namespaces ${namespaces.join(", ") || "none"}`;
}

function challenge(problem: Problem, error?: string): HttpProblem {
  const realm = 'Bearer realm="mpreg"';
  return { ...problem, headers: { "www-authenticate": error === undefined ? realm : `${realm}, error="${error}"` } };
}
