/** Interface to the state machine for eventual keys, whose records the registry stores but does not interpret. */
import type { Context } from "../common/outbox.ts";
import type { HubId, Millis } from "../common/types.ts";
import type { RecordBody, Rumor } from "../wire/catalog.ts";

export interface StateReader {
  /** Returns false to reject a record for now. Anti-entropy delivers it again later. */
  admits(rumor: Rumor, now: Millis): boolean;
  /** Called when a record of any origin changes, including our own. `body` is null if it was removed. */
  changed(origin: HubId, key: string, body: RecordBody | null, now: Millis): void;
  /** Called at startup if this hub was down for so long that it may have missed expired tombstones. */
  awayTooLong(ctx: Context): void;
}
