/** Begins the names of all that `mpreg verify` creates. */
export const VERIFY_PREFIX = "mpreg-verify-";
