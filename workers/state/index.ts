export { keySchema, prefixSchema, scopeSchema } from "./keys.ts";
export { leasedOutside, leaseOutside } from "./lease-outside.ts";
export { stateRoutes } from "./routes.ts";
export { transactionRoutes } from "./transactions.ts";
