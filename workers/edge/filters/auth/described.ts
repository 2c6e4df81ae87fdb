/** Adds to the OpenAPI document the permission that each route demands in this federation. */
import type { Hono } from "hono";
import type { EdgeEnv } from "../edge-env.ts";
import { type Access, type Permission, permissionUnder } from "./permissions.ts";

/** OpenAPI 3.1 allows role names in a security requirement. */
export function withPermissions<P extends object>(paths: P, routes: Hono<EdgeEnv>["routes"], access: Access): P {
  const permissions = new Map<string, Permission>();
  for (const { method, path, handler } of routes) {
    const permission = permissionUnder(handler, access);
    if (permission) permissions.set(`${method} ${path.replace(/:(\w+)(\{.*\})?/g, "{$1}")}`, permission);
  }
  const secured = (path: string, method: string, operation: unknown) => {
    const permission =
      permissions.get(`${method.toUpperCase()} ${path}`) ?? permissions.get(`ALL ${path.replace(/\{path\}$/, "*")}`);
    return permission === undefined ? operation : { ...(operation as object), security: securityOf(permission) };
  };
  return Object.fromEntries(
    Object.entries(paths).map(([path, operations]) => {
      const all = Object.entries(operations).map(([method, operation]) => [method, secured(path, method, operation)]);
      return [path, Object.fromEntries(all)];
    }),
  ) as P;
}

function securityOf(permission: Permission): readonly object[] {
  switch (permission) {
    case "public":
      return [];
    case "peer":
      return [{ peer: [] }];
    default:
      return [{ bearer: [permission] }];
  }
}
