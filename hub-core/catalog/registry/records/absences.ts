/**
 * Knows since when this hub has sent nothing to each absent hub (REG-102). The times are stored, because each restart would
 * otherwise make the tombstones of another generation of clusters wait.
 */
import type { Context, Outbox, StoredRecord } from "../../../base/machine/outbox.ts";
import type { HubId, Millis } from "../../../base/types.ts";
import { DecodeError } from "../../../base/wire/codec.ts";
import { MAX_ORIGINS } from "../limits.ts";
import { ABSENCE_PREFIX, readStored, spareForm } from "./own-log.ts";

export class Absences {
  readonly #self: HubId;
  readonly #since = new Map<HubId, Millis>();
  /** The latest `usedSince` of any record, which is in the future if its writer's clock was ahead. */
  #latest: Millis = 0;

  constructor(self: HubId, stored: ReadonlyMap<string, StoredRecord>) {
    this.#self = self;
    for (const [row, { newest }] of stored) {
      const rumor = row.startsWith(ABSENCE_PREFIX) && newest && readStored(newest, []);
      if (rumor && !(rumor instanceof DecodeError) && rumor.body.kind === "hub-state")
        this.#since.set(rumor.body.hubId, rumor.body.since);
    }
  }

  /** Call for each record of a cluster that this hub could pass on. */
  holds(usedSince: Millis): void {
    this.#latest = Math.max(this.#latest, usedSince);
  }

  /** Call before anything is sent to a hub that may have been absent. */
  met(hub: HubId, out: Outbox): void {
    if (this.#since.delete(hub)) out.persist({ table: "record", key: ABSENCE_PREFIX + hub, bytes: null });
  }

  /** This hub has sent these hubs no record with a later `usedSince`. */
  lastContact(absent: readonly HubId[], ctx: Context): Millis {
    return Math.max(...absent.map((hub) => this.#since.get(hub) ?? this.#note(hub, ctx)));
  }

  #note(hubId: HubId, ctx: Context): Millis {
    const since = Math.max(Math.ceil(ctx.now), this.#latest);
    // A link can outlast the verdict that its peer has failed.
    if (ctx.connected(hubId)) return since;
    const [oldest] = this.#since.keys();
    if (oldest !== undefined && this.#since.size >= MAX_ORIGINS) this.met(oldest, ctx);
    this.#since.set(hubId, since);
    const key = ABSENCE_PREFIX + hubId;
    const body = { kind: "hub-state", hubId, incarnation: 0, state: "failed", since } as const;
    const rumor = { origin: this.#self, seq: 1, key, priority: "bulk", expiresAt: null, body } as const;
    ctx.persist({ table: "record", key, ...spareForm(this.#self, key, rumor) });
    return since;
  }
}
