export { isInternal } from "./internal-keys.ts";
export { mayUseReserve, StrongKeyValues } from "./key-values.ts";
export { FULLEST_BYTES, MAX_LEASES, MAX_PAGE_BYTES } from "./limits.ts";
