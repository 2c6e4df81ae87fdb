/** The protocol version that all hubs of a group need to decode the log entry of a request. */
import { SMALL_VALUE_BYTES } from "../../base/wire/log.ts";
import { ADVANCE_SINCE, LARGE_STORE_SINCE, TRANSACTIONS_SINCE } from "../../base/wire/versions.ts";
import type { ConsensusRequest } from "../../protocols/consensus/index.ts";
import { utf8Bytes } from "../../protocols/state/strong/index.ts";

/** Returns undefined if every hub with consensus can decode it. */
export function versionNeeded(request: ConsensusRequest): number | undefined {
  switch (request.kind) {
    case "state-advance":
      return ADVANCE_SINCE;
    case "state-put":
      return isLarge(JSON.stringify(request.value)) ? LARGE_STORE_SINCE : undefined;
    case "state-transaction": {
      const isRecent =
        request.conditions.some(({ kind }) => kind === "unlocked") ||
        request.writes.some(
          (write) => write.kind === "delete-prefix" || (write.kind === "put" && isLarge(write.value)),
        );
      return isRecent ? LARGE_STORE_SINCE : TRANSACTIONS_SINCE;
    }
    default:
      return undefined;
  }
}

function isLarge(value: string): boolean {
  return value.length > SMALL_VALUE_BYTES / 3 && utf8Bytes(value) > SMALL_VALUE_BYTES;
}
