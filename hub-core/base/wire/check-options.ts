/** The request and the expected answer of an HTTP check, beyond a plain GET. The sizes hold everything that `checkFields` accepts. */
import { type Decoded, list, nullable, struct, text, uint } from "./codec.ts";

export const checkOptions = struct({
  method: text(16),
  host: nullable(text(260)),
  /** Sorted by name, which is in lower case. The values are secrets, which only hubs and backups may hold. */
  headers: list(struct({ name: text(128), value: text(4_096) }), 16),
  /** If empty, 2xx and 3xx pass. */
  status: list(uint, 32),
  bodyContains: nullable(text(1_024)),
});
export type CheckOptions = Decoded<typeof checkOptions>;
