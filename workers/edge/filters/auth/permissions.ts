/**
 * Middleware that declares who may call a route: `createRoute({ middleware: requires("operator"), … })`. The OpenAPI
 * document is derived from it. A test checks that every route declares and enforces a permission.
 */
import type { OpenPath, SecurityConfig } from "../../../../hub-core/base/config/index.ts";
import { TOKEN_HEADER } from "../../../../lib/http/bearer-token.ts";
import { ORIGIN_HEADER } from "../../../../lib/proxy/upstream-request.ts";
import type { Call } from "../edge-env.ts";
import { type Check, checkOf, type HttpProblem } from "../http/index.ts";
import { authorize, type Reach } from "./authorize.ts";
import { revocationOf } from "./revocation-check.ts";
import type { Role } from "./roles.ts";

/** `public` needs no token, or a viewer's if the configuration closes the path. `peer` needs a hub's token. */
export type Permission = "public" | Role | "peer";

export interface Declared {
  readonly permission?: Permission;
  /** The entry of `authorization.open` on which `public` depends. */
  readonly openPath?: OpenPath;
}

export type Access = Pick<SecurityConfig, "method" | "open">;

/** The permission that a handler declares, or undefined if it declares none. */
export function permissionOf(handler: object): Permission | undefined {
  return (handler as Declared).permission;
}

/** The permission that a handler demands under a federation's settings. */
export function permissionUnder(handler: object, { method, open }: Access): Permission | undefined {
  const permission = permissionOf(handler);
  if (permission === undefined || permission === "peer") return permission;
  if (method === "none") return "public";
  const { openPath } = handler as Declared;
  return openPath === undefined || open.includes(openPath) ? permission : "viewer";
}

/** Requires at least `role`. `reach` is the scope of the route's writes. */
export function requires(role: Role, reach: Reach = "federation"): Check {
  return declare(role, (c) => authorize(c, role, reach));
}

/** Requires no token if `authorization.open` lists the path, and the viewer role otherwise. */
export function opens(path: OpenPath): Check {
  const reach = path === "/proxy" ? "namespace" : "agent";
  const check = declare("public", (c) => {
    const { method, open } = c.env.deployment.federation.settings.security;
    const isOpen = open.includes(path);
    if (method === "jwt" && isOpen && !needsIdentity(c, path)) return null;
    // Hubs check for revoked tokens. No hub is involved in serving /openapi.json, so check explicitly.
    if (path === "/openapi.json") return authorizeUnrevoked(c);
    return authorize(c, "viewer", reach, isOpen ? undefined : path);
  });
  return Object.assign(check, { openPath: path });
}

/** A binding keeps its namespaces on an open path. The proxy believes `x-mpreg-origin` only with a verified token. */
function needsIdentity({ env, req }: Call, path: OpenPath): boolean {
  if (env.binding) return true;
  return path === "/proxy" && req.header(ORIGIN_HEADER) !== undefined && req.header(TOKEN_HEADER) !== undefined;
}

async function authorizeUnrevoked(c: Call): Promise<HttpProblem | null> {
  return (await authorize(c, "viewer")) ?? (await revocationOf(c))?.problem ?? null;
}

/** Marks routes that expose no federation data, such as the console's static files. */
export const forEveryone: Check = declare("public", () => null);

/** Marks routes for other hubs. The receiving hub or route verifies the peer token itself. */
export const forPeers: Check = declare("peer", () => null);

function declare(permission: Permission, check: Check["check"]): Check {
  return Object.assign(checkOf(check), { permission });
}
