/** A service that a cluster offers, in the form of `register --service` and `simulate --add`. */

export interface OfferedService {
  readonly name: string;
  readonly version?: string;
  readonly capacity?: number;
}

export const SERVICE_FORM =
  "name, name@version, name:capacity or name@version:capacity with a capacity of 1 or more, as in orders@2.1.0:500";

/** Parses `NAME[@VERSION][:CAPACITY]`. Returns null for invalid syntax. An omitted capacity means unlimited. */
export function offeredService(text: string): OfferedService | null {
  const [, name, version, capacity] = /^\s*([^@:\s]+)\s*(?:@\s*([^:\s]+)\s*)?(?::\s*([1-9]\d*)\s*)?$/.exec(text) ?? [];
  if (name === undefined) return null;
  return {
    name,
    ...(version === undefined ? {} : { version }),
    ...(capacity === undefined ? {} : { capacity: Number(capacity) }),
  };
}
