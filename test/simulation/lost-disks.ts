/**
 * Erases disks, and determines which acknowledged decisions about clusters each loss may have taken. A decision that the
 * disk had must survive if another disk has it. It must also survive if all running hubs have it in memory, unless another
 * hub starts before it is stored again. That hub could answer the recovery with an empty copy.
 */
import { type ClusterId, DEFAULT_NAMESPACE, type HubId } from "../../hub-core/base/types.ts";
import { type Rumor, recordKeys } from "../../hub-core/base/wire/catalog.ts";
import { DecodeError } from "../../hub-core/base/wire/codec.ts";
import { mergeRecords } from "../../hub-core/catalog/registry/conversion/records.ts";
import { readStored } from "../../hub-core/catalog/registry/records/stored-records.ts";
import type { SimHub } from "./sim-hub.ts";
import type { World } from "./world.ts";

/** A `claim` is a registration or a removal. */
export type Register = "claim" | "drain" | "instanceDrain" | "window";

interface Topic {
  readonly clusterId: ClusterId;
  readonly namespace: string;
  readonly register: Register;
}

/** An acknowledged decision. A record with this stamp or a higher one has the decision, or has replaced it. */
export interface Receipt extends Topic {
  readonly stamp: number;
  mayBeLost: boolean;
}

export class LostDisks {
  readonly #world: World;
  readonly #receipts: Receipt[] = [];
  /** The decisions that were left only in memory, each with the hub that must recover it. */
  readonly #unstored = new Map<Receipt, SimHub>();

  constructor(world: World) {
    this.#world = world;
  }

  /** Call when a hub has acknowledged a decision. */
  track(hubId: HubId, clusterId: ClusterId, register: Register, namespace: string = DEFAULT_NAMESPACE): Receipt {
    const hub = this.#world.hub(hubId) as SimHub;
    const topic = { clusterId, namespace, register };
    const stored = decodeRow(hub.storage.records.get(recordKeys.cluster(clusterId)));
    const receipt = { ...topic, stamp: stampIn([...stored, ...this.#readMemory(hub, topic)], topic), mayBeLost: false };
    this.#receipts.push(receipt);
    this.#world.marks.reach("receipt:acknowledged");
    return receipt;
  }

  /** Erases the disk of a hub that is down. */
  erase(hub: SimHub): void {
    const world = this.#world;
    const wasOnDisk = searchDisks([hub]);
    hub.storage.lose();
    const isStored = searchDisks(world.hubs);
    const running = world.hubs.filter((each) => each.alive && !world.inspect(each)?.hasOutlineOf(hub.id));
    for (const receipt of this.#receipts.filter((each) => !each.mayBeLost && wasOnDisk(each))) {
      world.marks.reach("receipt:on-lost-disk");
      if (isStored(receipt)) continue;
      const isKnown = running.every((each) => stampIn(this.#readMemory(each, receipt), receipt) >= receipt.stamp);
      if (isKnown && running.length > 0) this.#unstored.set(receipt, hub);
      else this.#excuse(receipt);
    }
  }

  /** Call before a hub starts. */
  noteStart(hub: SimHub): void {
    if (this.#unstored.size === 0) return;
    const isStored = searchDisks(this.#world.hubs);
    for (const [receipt, loser] of this.#unstored) {
      if (loser === hub) continue;
      this.#unstored.delete(receipt);
      if (!isStored(receipt) && !hasRecovered(loser)) this.#excuse(receipt);
    }
  }

  #excuse(receipt: Receipt): void {
    receipt.mayBeLost = true;
    this.#world.marks.reach("receipt:excused");
  }

  #readMemory(hub: SimHub, { clusterId }: Topic): Rumor[] {
    const insight = this.#world.inspect(hub);
    return this.#world.hubs.flatMap(({ id }) => insight?.store.newest(id, recordKeys.cluster(clusterId)) ?? []);
  }
}

/** Returns a test of whether these disks have a decision now, in a hub's own log or as a spare. */
function searchDisks(hubs: readonly SimHub[]): (receipt: Receipt) => boolean {
  const rumors = hubs.flatMap(({ storage }) => [...storage.records.values()].flatMap(decodeRow));
  const byId = Map.groupBy(rumors, ({ body }) => ("clusterId" in body ? body.clusterId : null));
  return (receipt) => stampIn(byId.get(receipt.clusterId) ?? [], receipt) >= receipt.stamp;
}

/** A recovery ends with a compaction. */
function hasRecovered({ storage }: SimHub): boolean {
  const [last] = decodeRow(storage.records.get(recordKeys.compaction));
  return last?.body.kind === "compaction" && last.body.upTo > 0;
}

function decodeRow(row: Uint8Array | undefined): Rumor[] {
  const rumor = row && readStored(row, []);
  return !rumor || rumor instanceof DecodeError ? [] : [rumor];
}

function stampIn(rumors: readonly Rumor[], { namespace, register }: Topic): number {
  const records = rumors.flatMap(({ origin, body }) => ("clusterId" in body ? [{ origin, body }] : []));
  const registers = mergeRecords(records).get(namespace);
  if (register !== "claim") return registers?.[register].at ?? -1;
  // An instance's removal has the stamp of its registration, and outranks it.
  return registers?.claim ? registers.claim.registration + (registers.claim.kind === "removed" ? 0.5 : 0) : -1;
}
