/**
 * Who may call a route, said where the route is described: `createRoute({ middleware: requires("operator"), … })`. The OpenAPI
 * document says it too. A test finds every route that says nothing, and compares what each says with what it does.
 */
import type { MiddlewareHandler } from "hono";
import type { OpenPath } from "../../hub-core/config/index.ts";
import type { EdgeEnv } from "../edge-env.ts";
import { type Reach, refusalFor } from "./admission.ts";
import { refusalOfRevoked } from "./revocation-check.ts";
import type { Role } from "./roles.ts";

/** `public`: anyone, unless the configuration closes the path; then it takes a viewer. `peer`: hubs of the federation. */
export type Permission = "public" | Role | "peer";

const declared = new WeakMap<object, Permission>();

/** What a route's middleware declares; undefined for any other handler. */
export function permissionOf(handler: object): Permission | undefined {
  return declared.get(handler);
}

/** Lets through who holds the role. `reach`: what the route changes. */
export function requires(role: Role, reach: Reach = "federation"): MiddlewareHandler<EdgeEnv> {
  return declare(role, async (c, next) => (await refusalFor(c, role, reach)) ?? next());
}

/** Lets everyone through where `authorization.open` has the path, else who holds the role viewer. */
export function opens(path: OpenPath): MiddlewareHandler<EdgeEnv> {
  return declare("public", async (c, next) => {
    const { security } = c.env.deployment.federation.settings;
    if (security.method === "jwt" && security.open.includes(path)) return next();
    const refusal = await refusalFor(c, "viewer");
    // The document is the edge's own; for the rest a hub is asked.
    return refusal ?? (path === "/openapi.json" ? await refusalOfRevoked(c) : null) ?? next();
  });
}

/** What holds nothing of the federation: the console's own files. */
export const forEveryone: MiddlewareHandler<EdgeEnv> = declare("public", (_, next) => next());

/** The hub that is called looks at its caller's token itself. */
export const forPeers: MiddlewareHandler<EdgeEnv> = declare("peer", (_, next) => next());

function declare(permission: Permission, middleware: MiddlewareHandler<EdgeEnv>): MiddlewareHandler<EdgeEnv> {
  declared.set(middleware, permission);
  return middleware;
}
