/** A minimal reference model of strong keys, for model-based tests. */
import * as fc from "fast-check";
import type { KeyValueOperation } from "../../../base/wire/key-values.ts";
import type { KeyWrite } from "./key-space.ts";
import { MAX_LEASE_MS, MIN_LEASE_MS } from "./limits.ts";

interface Held {
  value: string;
  version: number;
  created: number;
  token: number;
  lease: string | null;
}

export class Model {
  revision = 0;
  readonly keys = new Map<string, Held>();
  readonly leases = new Map<string, { ttl: number; until: number }>();

  /** Applies an operation and returns the expected HTTP status. */
  apply(operation: KeyValueOperation, at: number): number {
    switch (operation.kind) {
      case "put":
      case "delete": {
        const { key, expect, fence } = operation;
        const now = this.keys.get(key);
        if (fence && this.keys.get(fence.key)?.token !== fence.token) return 412;
        if (expect && expect.version !== (now?.version ?? 0)) return 412;
        if (operation.kind === "delete") return now ? this.#change(() => this.keys.delete(key)) : 404;
        const { lease, value } = operation;
        if (lease !== null && !this.leases.has(lease)) return 404;
        const next = this.revision + 1;
        const token = now && now.lease === lease ? now.token : next;
        this.#change(() => this.keys.set(key, { value, version: next, created: now?.created ?? next, token, lease }));
        return now ? 200 : 201;
      }
      case "transaction":
        return this.#transact(operation, at);
      case "advance":
        this.revision = Math.max(this.revision, operation.revision);
        return 200;
      case "resize":
        return 200;
      case "lease-grant":
        if (operation.ttlMs < MIN_LEASE_MS || operation.ttlMs > MAX_LEASE_MS) return 400;
        if (this.leases.has(operation.lease)) return 409;
        this.leases.set(operation.lease, { ttl: operation.ttlMs, until: at + operation.ttlMs });
        return 201;
      case "lease-renew": {
        const lease = this.leases.get(operation.lease);
        if (lease) lease.until = at + lease.ttl;
        return lease ? 200 : 404;
      }
      case "lease-revoke":
        return this.leases.has(operation.lease) ? this.#end(operation.lease) : 404;
    }
  }

  /** Conditions on prefixes and `newHolder` have tests of their own. */
  #transact({ conditions, writes }: Extract<KeyValueOperation, { kind: "transaction" }>, at: number): number {
    if (conditions.some((c) => c.kind === "version" && c.version !== (this.keys.get(c.key)?.version ?? 0))) return 412;
    const named = writes.flatMap((write): KeyWrite[] => {
      if (write.kind !== "delete-prefix") return [write];
      return KEYS.filter((key) => key.startsWith(write.prefix) && key !== "mpreg/x").map((key) => ({
        kind: "delete",
        key,
      }));
    });
    const last = named.filter((write, i) => i === named.findLastIndex(({ key }) => key === write.key));
    if (last.some((write) => write.kind === "put" && write.lease !== null && !this.leases.has(write.lease))) return 404;
    const before = this.revision;
    const revisions = last.map((write) => {
      this.revision = before;
      this.apply({ ...write, expect: null, fence: null }, at);
      return this.revision;
    });
    this.revision = Math.max(before, ...revisions);
    return 200;
  }

  lapse(at: number): void {
    const late = [...this.leases].filter(([, { until }]) => until <= at);
    for (const [lease] of late.sort(([x, a], [y, b]) => a.until - b.until || (x < y ? -1 : 1))) this.#end(lease);
  }

  refill(at: number): void {
    for (const lease of this.leases.values()) lease.until = at + lease.ttl;
  }

  /** Returns the keys in the format of `list`. */
  listed() {
    return [...this.keys]
      .sort(([a], [b]) => (a < b ? -1 : 1))
      .map(([key, { value, version, created, token, lease }]) => ({
        key,
        version,
        create_revision: created,
        fencing_token: token,
        lease,
        value: JSON.parse(value),
      }));
  }

  #end(lease: string): number {
    this.leases.delete(lease);
    const keys = [...this.keys].filter(([, held]) => held.lease === lease);
    if (keys.length > 0) this.#change(() => keys.map(([key]) => this.keys.delete(key)));
    return 200;
  }

  #change(how: () => unknown): number {
    this.revision += 1;
    how();
    return 200;
  }
}

const KEYS = ["a", "a/1", "a/2", "b", "é", "mpreg/x"];
const key = fc.constantFrom(...KEYS);
const lease = fc.constantFrom("l1", "l2", "l3");
/** Small numbers often match a real version, because the generated logs are short. */
const version = fc.nat(12);
const expect = fc.oneof(fc.constant(null), fc.record({ version }));
const fence = fc.oneof(
  { weight: 3, arbitrary: fc.constant(null) },
  { weight: 1, arbitrary: fc.record({ key, token: version }) },
);

const write = fc.oneof(
  fc.record({ kind: fc.constant("delete-prefix" as const), prefix: fc.constantFrom("", "a", "a/") }),
  fc.record({ kind: fc.constant("delete" as const), key }),
  fc.record({
    kind: fc.constant("put" as const),
    key,
    value: fc.nat().map(String),
    lease: fc.option(lease, { freq: 2 }),
    newHolder: fc.constant(false),
  }),
);
const transaction = fc.record({
  kind: fc.constant("transaction" as const),
  conditions: fc.array(fc.record({ kind: fc.constant("version" as const), key, version }), { maxLength: 1 }),
  writes: fc.array(write, { maxLength: 4 }),
});

export const keyValueOperation: fc.Arbitrary<KeyValueOperation> = fc.oneof(
  {
    weight: 6,
    arbitrary: fc.record({
      kind: fc.constant("put" as const),
      key,
      value: fc.jsonValue({ maxDepth: 1 }).map((value) => JSON.stringify(value)),
      expect,
      fence,
      lease: fc.oneof({ weight: 2, arbitrary: fc.constant(null) }, { weight: 1, arbitrary: lease }),
    }),
  },
  { weight: 3, arbitrary: fc.record({ kind: fc.constant("delete" as const), key, expect, fence }) },
  { weight: 2, arbitrary: transaction },
  {
    weight: 2,
    arbitrary: fc.record({ kind: fc.constant("lease-grant" as const), lease, ttlMs: fc.constantFrom(1, 1_000, 3_000) }),
  },
  { weight: 1, arbitrary: fc.record({ kind: fc.constant("lease-renew" as const), lease }) },
  { weight: 1, arbitrary: fc.record({ kind: fc.constant("lease-revoke" as const), lease }) },
);

export type Step = { readonly after: number } & (
  | { readonly do: "operation"; readonly operation: KeyValueOperation }
  | { readonly do: "lapse" }
  | { readonly do: "refill" }
);

const after = fc.constantFrom(0, 10, 900, 2_500);
const step: fc.Arbitrary<Step> = fc.oneof(
  { weight: 8, arbitrary: fc.record({ after, do: fc.constant("operation" as const), operation: keyValueOperation }) },
  { weight: 1, arbitrary: fc.record({ after, do: fc.constant("lapse" as const) }) },
  { weight: 1, arbitrary: fc.record({ after, do: fc.constant("refill" as const) }) },
);

export const steps: fc.Arbitrary<readonly Step[]> = fc.array(step, { maxLength: 60 });
