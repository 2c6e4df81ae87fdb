import type { Operation } from "../../filters/operation.ts";
import { CONSENSUS_OPERATIONS } from "../admin/consensus/index.ts";
import { LEASE_OPERATIONS } from "../keys/leases.ts";
import { commitTransaction, EMPTY_KEY_OPERATIONS, KEY_OPERATIONS } from "../keys/state/index.ts";
import { getRoute } from "../routing/route/index.ts";
import { watch } from "../watch/index.ts";

/** Everything that the HTTP API has under `SESSION_ROUTES`. */
export const SESSION_OPERATIONS: readonly Operation[] = [
  ...KEY_OPERATIONS,
  ...EMPTY_KEY_OPERATIONS,
  commitTransaction,
  ...LEASE_OPERATIONS,
  ...CONSENSUS_OPERATIONS,
  watch,
  getRoute,
];

export const ROUTES = SESSION_OPERATIONS.map((operation) => {
  const path = operation.route.getRoutingPath();
  // A parameter matches one segment, unless it has a pattern of its own, as in `:key{[^]+}`.
  const source = path.replace(/:(\w+)(?:\{(.*)\})?/g, (_, name, pattern = "[^/]+") => `(?<${name}>${pattern})`);
  return { operation, method: operation.route.method.toUpperCase(), path, pattern: new RegExp(`^${source}$`) };
});
