/** Begins the names of all that `mpreg verify` creates. */
export const VERIFY_PREFIX = "mpreg-verify-";

/** Tests for the random id of a run too, so that a user's service with the same prefix keeps its alerts. */
export function isNamedByVerify(name: string): boolean {
  return name.startsWith(VERIFY_PREFIX) && /^[0-9a-f]{8}(-|$)/.test(name.slice(VERIFY_PREFIX.length));
}
