/** Requests and replies for eventual keys. Requests for strong keys are in `consensus/requests.ts`. */
import { z } from "zod";
import type { ConflictStrategy } from "../../base/config/hub-config.ts";
import { plainNumber } from "../../base/json/exact-json.ts";
import { isJsonValue } from "../../base/json/is-json.ts";
import type { Listing } from "../../base/problem.ts";
import type { Json } from "../../base/types.ts";
import { MAX_FIELD_BYTES } from "../../base/wire/state-records.ts";
import { MAX_VALUES_PER_WRITE } from "./eventual/limits.ts";
import type { KeyType } from "./types/key-type.ts";

/** Counters change by integers only, so that sums are exact. */
const by = z.preprocess(plainNumber, z.int().min(1).max(1_000_000_000_000).optional());
const field = z.string().min(1).max(MAX_FIELD_BYTES);
/** Validates the value without copying it. A zod copy would drop a property named `__proto__`. */
const value = z.custom<Json>(isJsonValue, {
  error: ({ input }) =>
    input === undefined ? "is missing: expected a JSON value" : "is not valid JSON: numbers must be finite",
});
const setParts = {
  value: value.optional(),
  values: z.array(value).min(1).max(MAX_VALUES_PER_WRITE).optional(),
};
const setOp = z.strictObject({ type: z.literal("set"), op: z.enum(["add", "remove"]), ...setParts });
const counterOp = z.strictObject({ type: z.literal("counter"), op: z.enum(["increment", "decrement"]), by });

const mapOp = z.discriminatedUnion("op", [
  z.strictObject({ type: z.literal("map"), op: z.literal("put"), field, value }),
  z.strictObject({ type: z.literal("map"), op: z.literal("remove"), field }),
  z.strictObject({
    type: z.literal("map"),
    op: z.literal("update"),
    field,
    update: z.discriminatedUnion("type", [setOp, counterOp]),
  }),
]);

/** The body of `PUT /api/state/{key}?consistency=eventual`. */
export const eventualOpSchema = z.discriminatedUnion("type", [
  z.strictObject({ type: z.literal("lww"), op: z.literal("set"), value }),
  z.strictObject({
    type: z.literal("mv"),
    op: z.literal("set"),
    value,
    /**
     * The token from an earlier GET. The write replaces only the versions that this GET returned. Without it, the write
     * replaces all versions on this hub.
     */
    context: z.string().max(8_192).optional(),
  }),
  counterOp,
  setOp,
  mapOp,
]);
export type EventualOp = z.infer<typeof eventualOpSchema>;

/**
 * One register, set or counter of a key, as a backup holds it. `field` names it within a map. `values` are a register's
 * concurrent versions from oldest to newest, a set's elements, or numbers that add up to a counter's total.
 */
export type ContentPart =
  | { readonly type: "lww" | "mv" | "set"; readonly field?: string | undefined; readonly values: readonly Json[] }
  | { readonly type: "counter"; readonly field?: string | undefined; readonly values: readonly number[] };

export interface EventualContent {
  readonly key: string;
  readonly content: readonly ContentPart[];
}

export interface EventualPut {
  readonly kind: "state-eventual-put";
  readonly key: string;
  /** The hub validates the operation again, and answers 400 `invalid_op` if it is malformed. */
  readonly op: EventualOp;
  readonly idempotencyKey?: string | undefined;
}

export interface EventualDelete {
  readonly kind: "state-eventual-delete";
  readonly key: string;
  readonly idempotencyKey?: string | undefined;
}

export type EventualWrite = EventualPut | EventualDelete;

export type StateRequest =
  | EventualWrite
  /** Replaces the key with its content from a backup. */
  | ({ readonly kind: "state-eventual-restore" } & EventualContent)
  /** Returns a page of contents for a backup, sorted by key. */
  | {
      readonly kind: "state-eventual-export";
      readonly cursor?: string | undefined;
      /** As in a listing of clusters. */
      readonly completeTo?: Readonly<Record<string, number>> | undefined;
    }
  /** Returns an `EventualValue`, or 404 `key_unknown`. */
  | { readonly kind: "state-eventual-get"; readonly key: string }
  /** Returns a page of values, sorted by key. */
  | {
      readonly kind: "state-eventual-list";
      readonly prefix: string;
      readonly cursor?: string | undefined;
      readonly limit?: number | undefined;
    }
  /** Returns a page of conflicts, newest first. */
  | {
      readonly kind: "state-conflicts";
      readonly prefix?: string | undefined;
      readonly cursor?: string | undefined;
      readonly limit?: number | undefined;
    };

export interface StateAnswers {
  "state-eventual-put": EventualValue;
  "state-eventual-delete": Omit<EventualValue, "type" | "siblings" | "context">;
  "state-eventual-get": EventualValue;
  "state-eventual-list": Listing & { readonly keys: readonly EventualValue[]; readonly next_cursor: string | null };
  "state-eventual-restore": null;
  "state-eventual-export": { readonly keys: readonly EventualContent[]; readonly next_cursor: string | null };
  "state-conflicts": Listing & { readonly conflicts: readonly Conflict[]; readonly next_cursor: string | null };
}

export interface EventualValue extends Listing {
  readonly key: string;
  readonly type: KeyType;
  readonly value: Json;
  /** Hash of the key's state, identical on all hubs that have the same state. */
  readonly version: string;
  /** Timestamp of the newest write to the key that this hub has seen. */
  readonly revision: number;
  readonly consistency: "eventual";
  /** All concurrent values, newest first. Present only if there are several and the strategy is `multi_value`. */
  readonly siblings?: readonly Json[];
  /** For a multi-value register, the token to send with a write that replaces the values just read. */
  readonly context?: string;
}

export interface ConflictVersion {
  /** The value, or null if it was too large to record. `value_bytes` always has its size. */
  readonly value: Json;
  readonly value_bytes: number;
  readonly hub_id: string;
  /** Time of the write, by the writing hub's hybrid logical clock. */
  readonly written_at: string;
  readonly clock: string;
}

export interface Conflict {
  readonly conflict_id: string;
  readonly key: string;
  readonly type: KeyType;
  readonly field?: string;
  readonly strategy: ConflictStrategy;
  /** The concurrent versions, newest first. */
  readonly versions: readonly ConflictVersion[];
  /** The `clock` of the winning version, or null if readers get all versions or a merge of them. */
  readonly settled_by: string | null;
  readonly noticed_at: string;
  /** When a later write replaced the concurrent versions, or null while the conflict is open. */
  readonly resolved_at: string | null;
}

/** The section on eventual keys in `GET /api/status`. */
export interface EventualStatus {
  readonly keys: number;
  /** Number of deleted keys whose tombstones have not been collected yet. */
  readonly removed_keys: number;
  readonly conflicts_open: number;
  readonly clock: {
    /** How far this hub's hybrid logical clock is ahead of its wall clock. */
    readonly ahead_ms: number;
    readonly max_skew_ms: number;
    /** Number of updates from other hubs that were rejected because their timestamps were too far ahead. */
    readonly refused: number;
    readonly last_refused: { readonly hub_id: string; readonly ahead_ms: number; readonly at: string } | null;
  };
}
