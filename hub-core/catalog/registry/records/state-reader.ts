/** Interface to the state machine for eventual keys, whose records the registry stores but does not interpret. */

import type { Context } from "../../../base/machine/outbox.ts";
import type { TombstoneHolder } from "../../../base/machine/tombstones.ts";
import type { HubId, Millis } from "../../../base/types.ts";
import type { RecordBody } from "../../../base/wire/catalog.ts";
import type { Contribution } from "../../../base/wire/state-records.ts";

export interface StateReader {
  /** Called when a record of any origin changes, including our own. `body` is null if it was removed. */
  changed(origin: HubId, key: string, body: RecordBody | null, now: Millis): void;
  /** Stores what only this hub, which is gone for good, has published. */
  takeOver(hubId: HubId, ctx: Context): void;
  readonly tombstones: TombstoneHolder;
  /** Publishes a contribution from storage, unless the published ones contain it. */
  rescue(recordKey: string, contribution: Contribution, ctx: Context): void;
}
