/** The declaration of a kind of record. It has no optional property, so a new kind must answer every question. */
import type { HubId, Millis } from "../types.ts";
import { type Codec, type Decoded, type Fields, type StructOf, union, type Variant } from "./codec.ts";

/**
 * Gossip priorities. Withdrawals and state changes are `urgent`. Loads and measurements are `bulk`, which is delayed
 * first under backpressure.
 */
export const PRIORITIES = ["urgent", "normal", "bulk"] as const;
export type Priority = (typeof PRIORITIES)[number];

/** The key is the prefix followed by the record's `slot`. A hub reuses its slots, which bounds its records. */
interface Slots {
  readonly prefix: `${string}/`;
  readonly slots: number;
}

interface OpenKeys<B> {
  readonly prefix: `${string}/`;
  fits(key: string, body: B): boolean;
}

/** Limits the records of all origins together. `name` labels the metric of rejected records. */
export interface OwnQuota {
  readonly name: string;
  readonly records: number;
  readonly bytes: number;
}

export interface Restored<B> {
  readonly body: B;
  readonly priority: Priority;
  readonly expiresAt: Millis | null;
}

/** `own` returns the records of the same kind that the hub has published since the loss. */
interface Recovery<B> {
  amend(lost: B, hub: { readonly replica: number; own(): readonly B[] }): Partial<Restored<B>>;
}

export interface RecordRules<B = object> {
  /** Identifies the kind on the wire, and is never reused. */
  readonly tag: number;
  /** The first supported protocol version. Older peers get a withdrawal instead, so that their version vectors still advance. */
  readonly since: number;
  /** A text is the key of a hub's only record of this kind. Hubs reject a record under any other key. */
  readonly key: string | Slots | OpenKeys<B>;
  /**
   * - `withdrawable`: the origin may withdraw the record. Peers drop it when they forget the origin.
   * - `lasting`: the origin only replaces it, so peers reject the withdrawal that an older hub forwards in its place.
   * - `history`: like `lasting`, but it outlives its origin. If the quota is full, peers skip it for good.
   */
  readonly lifetime: "withdrawable" | "lasting" | "history";
  /** True if a compaction voids the record, because a hub that is away can miss its removal (REG-101). */
  readonly isCompacted: boolean;
  /** False if the origin makes the record again after a restart. */
  readonly isStored: boolean;
  readonly quota: "catalog" | "state" | "audit" | OwnQuota;
  /** Every hub gets every record. `abroad` reduces it for the local hubs of other regions. */
  readonly reach: "everywhere" | { abroad(body: B): B };
  /** The action when a peer returns the record to a hub that has lost its storage. `amend` republishes it changed. */
  readonly recovery: "ignore" | "withdraw" | "republish" | Recovery<B>;
  /**
   * True if peers drop a record that the recovery has missed (REG-101). Choose true if the record describes the present,
   * because nobody would ever update it. Choose false if it may be the only copy of a decision, a write or an audit entry.
   */
  readonly isVoidIfLost: boolean;
}

/** Declares a kind of the federation itself. Only hubs need its rules, so a bundler can leave it out of a proxy's script. */
export function hubsKind<F extends Fields>(
  declare: () => Variant<F> & NoInfer<RecordRules<StructOf<F>>>,
): Variant<F> & RecordRules<StructOf<F>> {
  return declare();
}

export interface FeatureRecord {
  readonly kind: string;
}

/** A kind that belongs to a feature. The federation stores and relays its records without reading them. */
export interface RecordKind<B extends FeatureRecord = FeatureRecord> extends RecordRules<B> {
  readonly name: string;
  readonly key: string | Slots;
  readonly priority: Priority;
  readonly expiry: "never" | { timeOf(body: B): Millis };
  readonly codec: Codec<B>;
}

type Body<N, F> = { readonly kind: N } & StructOf<F>;
export type RecordOf<K extends RecordKind> = Decoded<K["codec"]>;

export function recordKind<const N extends string, F extends Fields>(
  declaration: { readonly name: N; readonly fields: F } & NoInfer<
    Omit<RecordKind<Body<N, F>>, "name" | "codec"> & { readonly key: "slot" extends keyof F ? Slots : string }
  >,
): RecordKind<Body<N, F>> {
  const { fields, ...rules } = declaration;
  const codec: Codec<unknown> = union({ [rules.name]: { tag: rules.tag, fields } });
  return { ...rules, codec: codec as Codec<Body<N, F>> };
}

export function slotKey({ key }: RecordKind, slot: number): string {
  return typeof key === "string" ? key : `${key.prefix}${slot}`;
}

/** A feature's record as the federation holds it. It refers to its kind, so that only decoding needs the list of kinds. */
export interface Carried<B extends FeatureRecord = FeatureRecord> {
  readonly kind: "carried";
  readonly of: RecordKind<B>;
  readonly record: B;
}

export interface RecordChange<B extends FeatureRecord = FeatureRecord> {
  readonly of: RecordKind;
  readonly origin: HubId;
  readonly key: string;
  /** Null if the record was dropped or withdrawn. */
  readonly body: B | null;
}
