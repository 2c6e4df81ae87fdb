/** Holds all hubs' reports on each host, merges their shared parts, and publishes this hub's own. */
import { cutToBytes } from "../../base/input/cut-to-bytes.ts";
import { canonical } from "../../base/json/canonical-json.ts";
import type { Context } from "../../base/machine/outbox.ts";
import { hash32 } from "../../base/random.ts";
import type { DurationMs, HubId, Millis } from "../../base/types.ts";
import { slotKey } from "../../base/wire/record-kind.ts";
import type { Host } from "../../hub/feature.ts";
import {
  DNS_SLOTS,
  dnsRecord,
  type Flag,
  type GossipedDnsRecord,
  type HostReport,
  MAX_CHANGES,
  MAX_VALUES,
  type Published,
  REASON_BYTES,
} from "./records.ts";

export type HostName = Pick<HostReport, "namespace" | "host">;

interface Entry {
  readonly origin: HubId;
  readonly slot: number;
  readonly report: HostReport;
}

const OFF: Flag = { revision: 0, isOn: false };

export const keyOf = ({ namespace, host }: HostName): string => `${namespace} ${host}`;

export class Reports {
  readonly #self: HubId;
  readonly #registry: Host["registry"];
  /** By origin and record key. */
  readonly #all = new Map<string, Entry>();
  #byHost: Map<string, Entry[]> | null = null;

  constructor(self: HubId, registry: Host["registry"]) {
    this.#self = self;
    this.#registry = registry;
  }

  changed(origin: HubId, key: string, body: GossipedDnsRecord | null): void {
    this.#byHost = null;
    if (body?.kind === "dns" && body.report)
      this.#all.set(`${origin} ${key}`, { origin, slot: body.slot, report: body.report });
    else this.#all.delete(`${origin} ${key}`);
  }

  get isEmpty(): boolean {
    return this.#all.size === 0;
  }

  of(name: HostName, hubId: HubId): HostReport | undefined {
    return this.#about(name).find(({ origin }) => origin === hubId)?.report;
  }

  /** This hub's own findings and fault, with the newest of each shared part. */
  merged({ namespace, host }: HostName): HostReport {
    const all = this.#about({ namespace, host })
      .toSorted((a, b) => Number(b.origin === this.#self) - Number(a.origin === this.#self))
      .map(({ report }) => report);
    const { findings = [], fault = null } = this.of({ namespace, host }, this.#self) ?? {};
    return {
      namespace,
      host,
      findings,
      targets: all.find(({ targets }) => targets.length > 0)?.targets ?? [],
      fault,
      published: newestOf(all.flatMap(({ published }) => published ?? [])) ?? null,
      pause: newestFlag(all.map(({ pause }) => pause)),
      providerAlert: newestFlag(all.map(({ providerAlert }) => providerAlert)),
      entranceAlert: newestFlag(all.map(({ entranceAlert }) => entranceAlert)),
    };
  }

  /** It also copies the shared parts, so that they outlive the hub that wrote them. */
  update(name: HostName, changes: Partial<HostReport>, ctx: Context): void {
    const own = this.#about(name).find(({ origin }) => origin === this.#self);
    const report = { ...this.merged(name), ...changes };
    if (own && canonical(own.report) === canonical(report)) return;
    let slot = own?.slot ?? 0;
    while (!own && this.#all.has(`${this.#self} ${slotKey(dnsRecord, slot)}`)) slot += 1;
    if (slot < DNS_SLOTS) this.#registry.publishRecord({ kind: "dns", slot, report }, ctx);
  }

  /** Frees the slots of all other hosts, and returns their last reports. */
  keepOnly(isKept: (name: HostName) => boolean, ctx: Context): HostReport[] {
    const surplus = [...this.#all.values()].filter(({ origin, report }) => origin === this.#self && !isKept(report));
    for (const { slot } of surplus) this.#registry.publishRecord({ kind: "dns", slot, report: null }, ctx);
    return surplus.map(({ report }) => report);
  }

  #about(name: HostName): readonly Entry[] {
    this.#byHost ??= Map.groupBy(this.#all.values(), ({ report }) => keyOf(report));
    return this.#byHost.get(keyOf(name)) ?? [];
  }
}

/** The clock orders the revisions of two sides of a partition. They also rise after it was set back. */
export function nextRevision(last: { readonly revision: number } | null, now: Millis): number {
  return Math.max(Math.floor(now), (last?.revision ?? 0) + 1);
}

export function newestFlag(flags: readonly Flag[]): Flag {
  return newestOf(flags) ?? OFF;
}

function newestOf<T extends Flag | Published>(all: readonly T[]): T | undefined {
  return all.toSorted((a, b) => b.revision - a.revision || (canonical(a) < canonical(b) ? -1 : 1))[0];
}

export function publishedAfter(
  last: Published | null,
  found: Pick<Published, "values" | "ttlMs" | "isForeign"> & { readonly hubId: HubId; readonly reason: string },
  now: Millis,
): Published {
  const { ttlMs, isForeign, hubId, reason } = found;
  const at = Math.floor(now);
  const values = found.values.slice(0, MAX_VALUES);
  // A value that stays is cached too, under its former TTL.
  const left = (last?.values ?? []).filter((value) => !values.includes(value) || ttlMs < (last?.ttlMs ?? 0));
  const cached = [
    ...left.map((value) => ({ value: hash32(value), since: at, ttlMs: last?.ttlMs ?? 0 })),
    ...(last?.cached ?? []).filter((each) => restOf(each, now) > 0),
  ].slice(0, MAX_VALUES);
  const change = { at, hubId, values, reason: cutToBytes(reason, REASON_BYTES) };
  const changes = [change, ...(last?.changes ?? [])].slice(0, MAX_CHANGES);
  return { revision: nextRevision(last, now), values, ttlMs, isForeign, cached, changes };
}

/** The time for which resolvers may still have a value. Null while it is published, or may be. */
export function cachedFor(value: string, published: Published | null, now: Millis): DurationMs | null {
  if (!published || published.values.includes(value)) return null;
  return Math.max(0, ...published.cached.map((each) => (each.value === hash32(value) ? restOf(each, now) : 0)));
}

/** The distance also ends the wait if the clock was set back. */
function restOf({ since, ttlMs }: Published["cached"][number], now: Millis): DurationMs {
  return Math.ceil(ttlMs - Math.abs(now - since));
}
