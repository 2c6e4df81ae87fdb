/** Keeps this hub's copy of every canary, reports the counts of its edges, and stops or advances a canary. */
import type { Splits } from "../../base/config/hub-config.ts";
import { hasVersion } from "../../base/input/version-range.ts";
import type { Announcement } from "../../base/machine/announcement.ts";
import type { CatalogView } from "../../base/machine/catalog-view.ts";
import type { Context } from "../../base/machine/outbox.ts";
import { answered, type Reply } from "../../base/problem.ts";
import type { Drops } from "../../base/telemetry/drops.ts";
import type { DurationMs, HubId, Millis } from "../../base/types.ts";
import { slotKey } from "../../base/wire/record-kind.ts";
import { armsOf, splitKey } from "../../catalog/routing/index.ts";
import { isListed } from "../namespace-filter.ts";
import { isCurrent } from "../traffic/figures.ts";
import type { TrafficRow } from "../traffic/rows.ts";
import type { Sample } from "../traffic/samples.ts";
import { announcementOf, type Canary, canaryOf } from "./answers.ts";
import { addFindings, Comparison, NO_FINDINGS, type Observed } from "./comparison.ts";
import { CANARY_SLOTS, type CanaryRecord, canaryRecord, type Run } from "./records.ts";
import { type CanaryAnswers, type CanaryRequest, runAfter, type ServiceName } from "./requests.ts";
import { awaitsClusters } from "./restore.ts";
import {
  isDeployed,
  isSameRun,
  isSameStep,
  percentOf,
  replacedBy,
  serversUnder,
  sideOf,
  splitOf,
  supersedes,
} from "./run.ts";
import { causeToStop, findingsIn, type Wait, waitOf } from "./verdict.ts";
import { VisitorComparison } from "./visitors.ts";

export interface CanariesOptions {
  readonly self: HubId;
  readonly catalog: CatalogView;
  readonly drops?: Drops;
  /** Returns the same object until `routing.splits` changes. */
  configured(): Splits;
  isSynced(now: Millis): boolean;
  isDeliveredByDns?(name: ServiceName): boolean;
  isSingleActive(name: ServiceName): boolean;
  /** The version of each cluster that the sites file declares for the service. */
  declaredVersions(name: ServiceName): readonly (string | null)[];
  /** Stores and gossips a record, and passes it to `changed`. */
  publish(record: CanaryRecord, ctx: Context): void;
  announce(announcement: Announcement, ctx: Context): void;
}

/** Everything about one service's canary. */
interface Entry {
  /** The newest of the copies. */
  run: Run;
  /** This hub's own copy may have counts that are not published yet. */
  readonly copies: Map<HubId, CanaryRecord>;
  comparison: Comparison | null;
  visitors: VisitorComparison;
  /** True if a period has ended since the last review. */
  hasCompared: boolean;
  publishedAt: Millis;
  publishAt: Millis;
}

/** Each report is a stored write, so only failed and slow requests are reported quickly. */
const URGENT_REPORT_MS: DurationMs = 500;
const REPORT_MS: DurationMs = 5_000;
const NEVER: Millis = Number.POSITIVE_INFINITY;
const NO_TRAFFIC: Wait = { reason: "traffic", detail: "the next step follows when both versions get requests again" };
const DOUBTFUL: Wait = {
  reason: "traffic",
  detail: "the new version answers most requests with a 4xx, or does not finish them",
};

export class Canaries {
  readonly #o: CanariesOptions;
  /** By `splitKey`. */
  readonly #entries = new Map<string, Entry>();
  /** The `splitKey` in each hub's slots. */
  readonly #slots = new Map<string, string>();
  #splits: { readonly configured: Splits; readonly all: Splits } | null = null;
  #reviewedCatalog = -1;
  #nextAt: Millis = NEVER;

  constructor(options: CanariesOptions) {
    this.#o = options;
  }

  /** The configured splits, and one for each canary. */
  get splits(): Splits {
    const configured = this.#o.configured();
    if (this.#splits?.configured === configured) return this.#splits.all;
    const all = { ...configured };
    for (const [key, { run }] of this.#entries) {
      const arms = splitOf(run);
      // A stop must not give the other versions of a configured split more than their shares.
      const kept = run.state === "stopped" ? armsOf(configured, run.namespace, run.service) : undefined;
      if (arms) all[key] = [...arms, ...(kept ?? [])];
    }
    this.#splits = { configured, all };
    return all;
  }

  /** Takes a canary record of any hub. `record` is null if it was removed. */
  changed(origin: HubId, recordKey: string, record: CanaryRecord | null): void {
    const slot = `${origin} ${recordKey}`;
    const before = this.#slots.get(slot);
    const key = record && splitKey(record.run);
    if (before !== undefined && before !== key) this.#forget(before, origin, recordKey);
    this.#nextAt = 0;
    if (!record || !key) return void this.#slots.delete(slot);
    this.#slots.set(slot, key);
    const entry = this.#entryFor(record.run);
    // A hub that has lost its storage recovers its old records, possibly into a second slot.
    const known = entry.copies.get(origin);
    // A compaction repeats the last published copy, which lacks the latest counts.
    if (origin === this.#o.self && entry.publishAt !== NEVER && known && !supersedes(record.run, known.run)) return;
    if (!known || !supersedes(known.run, record.run)) entry.copies.set(origin, record);
    if (supersedes(record.run, entry.run)) this.#adopt(entry, record.run);
  }

  /** Takes the rows that an edge has delivered. */
  counted(rows: readonly TrafficRow[], now: Millis): void {
    if (this.#entries.size === 0) return;
    for (const [key, ofService] of Map.groupBy(rows, splitKey)) {
      const entry = this.#entries.get(key);
      const own = entry?.copies.get(this.#o.self);
      if (!entry || !own || entry.run.state !== "running") continue;
      entry.comparison ??= new Comparison(entry.run.slowMs);
      const observed = this.#observed(entry.run, ofService, now);
      for (const { side, figures } of observed) entry.visitors.count(side, figures);
      const found = entry.comparison.add(observed, now);
      if (!found && own.report.hasTraffic) continue;
      const report = { ...own.report, ...addFindings(own.report, found ?? NO_FINDINGS), hasTraffic: true };
      entry.copies.set(this.#o.self, { ...own, report });
      const isUrgent = !own.report.hasTraffic || (found && found.compared.new.failed + found.compared.new.slow > 0);
      entry.publishAt = Math.min(entry.publishAt, entry.publishedAt + (isUrgent ? URGENT_REPORT_MS : REPORT_MS));
      entry.hasCompared = found !== null;
      this.#nextAt = 0;
    }
  }

  sampled(samples: readonly Sample[], now: Millis): void {
    if (this.#entries.size === 0) return;
    for (const [key, ofService] of Map.groupBy(samples, splitKey)) {
      const entry = this.#entries.get(key);
      if (entry?.run.state !== "running") continue;
      for (const sample of ofService) {
        const cluster = this.#o.catalog.cluster(sample.cluster);
        const side = cluster && !sample.isSteered && isCurrent(sample, now) ? sideOf(entry.run, cluster) : null;
        if (side) entry.visitors.add(side, sample);
      }
      entry.visitors.closePeriod();
      this.#nextAt = 0;
    }
  }

  request(request: CanaryRequest, ctx: Context): Reply<CanaryAnswers[CanaryRequest["kind"]]> {
    const inForce = [...this.#entries.values()].filter(({ run }) => run.state !== "cleared");
    if (request.kind === "canary-export") return answered({ runs: inForce.map(({ run }) => run) });
    if (request.kind === "canary-list") {
      const isAsked = ({ run: { namespace, service } }: Entry): boolean =>
        isListed(namespace, request) && service === (request.service ?? service);
      const canaries = inForce.filter(isAsked).map((entry) => this.#describe(entry));
      return answered({ canaries: canaries.sort((a, b) => b.started_at.localeCompare(a.started_at)) });
    }
    const known = this.#entries.get(splitKey(request));
    const next = runAfter(request, {
      current: known?.run,
      compared: known ? this.#describe(known).compared : NO_FINDINGS.compared,
      others: inForce.filter((entry) => entry !== known).length,
      catalog: this.#o.catalog,
      configured: this.#o.configured(),
      isDeliveredByDns: this.#o.isDeliveredByDns?.(request) ?? false,
      isSingleActive: this.#o.isSingleActive(request),
      now: ctx.now,
    });
    if (!next.ok) return next;
    const entry = this.#entryFor(next.value);
    if (next.value !== known?.run) this.#change(entry, next.value, ctx);
    return answered(this.#describe(entry));
  }

  /** True if the version has lost a canary that is cleared, and that therefore no longer keeps clients from it. */
  hasRetired(name: ServiceName, version: string | undefined): boolean {
    const run = this.#entries.get(splitKey(name))?.run;
    if (run?.state !== "cleared") return false;
    const lost = [...(run.cause === null ? run.replaced : [run.version]), ...run.barred];
    return lost.some((each) => hasVersion(each, version ?? null));
  }

  get isUsed(): boolean {
    return this.#entries.size > 0;
  }

  nextDeadline(): Millis {
    return this.#nextAt;
  }

  /** Runs in every step, and costs two comparisons while nothing changes. */
  review(ctx: Context): void {
    const { version } = this.#o.catalog;
    if (ctx.now < this.#nextAt && version === this.#reviewedCatalog) return;
    this.#reviewedCatalog = version;
    let nextAt = NEVER;
    for (const entry of this.#entries.values()) {
      this.#follow(entry, ctx);
      if (entry.run.state === "running") this.#judge(entry, ctx);
      if (entry.run.state === "promoted") this.#clearIfAlone(entry, ctx);
      nextAt = Math.min(nextAt, entry.publishAt, this.#stepEnd(entry) ?? NEVER);
    }
    this.#nextAt = nextAt;
  }

  /** Brings this hub's own copy up to date. Every hub stores one, so that a stop outlives the hub that made it. */
  #follow(entry: Entry, ctx: Context): void {
    const { now } = ctx;
    const own = entry.copies.get(this.#o.self);
    if (own ? supersedes(entry.run, own.run) : entry.run.state !== "cleared") return this.#copy(entry, ctx);
    if (!own) return;
    const endsAt = this.#stepEnd(entry);
    const { since } = own.report;
    // After the clock was set back, the step would last until it has caught up.
    const begins = since === null ? this.#mayBegin(entry.run) : endsAt !== null && since > now;
    if (begins) this.#publish(entry, { ...own, report: { ...own.report, since: now } }, ctx);
    else if (endsAt !== null && endsAt <= now)
      this.#publish(entry, { ...own, report: { ...own.report, isComplete: true } }, ctx);
    else if (entry.publishAt <= now) this.#publish(entry, own, ctx);
  }

  /** A canary is started before its version is deployed, and the deployment must not use up the first step. */
  #mayBegin(run: Run): boolean {
    return run.state === "running" && isDeployed(run, this.#o.catalog);
  }

  #judge(entry: Entry, ctx: Context): void {
    const { self, catalog, isSynced, announce } = this.#o;
    const { run, copies, hasCompared } = entry;
    entry.hasCompared = false;
    const findings = findingsIn(run, copies);
    const { proof, isDoubtful } = entry.visitors;
    const cause = proof ? "errors" : causeToStop(run, findings);
    const ended = { changedAt: ctx.now, result: proof ?? findings.compared };
    if (cause) {
      this.#change(entry, { ...run, ...ended, state: "stopped", cause }, ctx);
      return announce(announcementOf(entry.run, ended.result), ctx);
    }
    // Only a hub that has just compared requests advances, so that old counts are never enough.
    if (!hasCompared || !isSynced(ctx.now) || waitOf(run, copies, catalog, self)) return;
    if (isDoubtful) return;
    const step = run.step + 1;
    const isLast = step >= run.steps.length - 1;
    this.#change(
      entry,
      isLast
        ? { ...run, ...ended, step, state: "promoted", replaced: replacedBy(run, catalog) }
        : { ...run, step, changedAt: ctx.now },
      ctx,
    );
  }

  /** Without the old version the split has no purpose, and it would keep clients from the next version. */
  #clearIfAlone(entry: Entry, ctx: Context): void {
    const { catalog, isSynced } = this.#o;
    const { run } = entry;
    if (awaitsClusters(run, ctx.now)) return;
    const servers = serversUnder(run, catalog);
    const sides = new Set(servers.map(({ canary }) => canary));
    if (sides.size !== 1 || servers.some(({ hold }) => hold !== null)) return;
    // An apply changes one cluster at a time, so the catalog may lack the old version for a moment.
    if (this.#o.declaredVersions(run).some((declared) => !servers.some(({ version }) => version === declared))) return;
    // A hub that is away may hold a cluster of the old version, or may have stopped the canary.
    const isConfirmed = [...catalog.hubs()].every(({ hubId, state }) => {
      const copy = entry.copies.get(hubId);
      return state === "left" || (state === "alive" && copy !== undefined && isSameStep(copy.run, run));
    });
    if (isConfirmed && isSynced(ctx.now)) this.#change(entry, { ...run, state: "cleared", changedAt: ctx.now }, ctx);
  }

  #change(entry: Entry, run: Run, ctx: Context): void {
    this.#adopt(entry, run);
    this.#copy(entry, ctx);
    const { namespace, service, version, state, cause } = run;
    const fields = { namespace, service, version, state, percent: percentOf(run), cause };
    ctx.log("info", "canary_changed", fields);
  }

  #adopt(entry: Entry, run: Run): void {
    if (run.state !== "running" || !isSameRun(run, entry.run)) entry.comparison = null;
    if (!isSameStep(run, entry.run)) entry.visitors = new VisitorComparison();
    entry.run = run;
    this.#splits = null;
  }

  #copy(entry: Entry, ctx: Context): void {
    const { run } = entry;
    const own = entry.copies.get(this.#o.self);
    const slot = own?.slot ?? this.#freeSlot();
    if (slot === undefined) return;
    const hasTraffic = own !== undefined && isSameRun(own.run, run) && own.report.hasTraffic;
    const fresh = { ...NO_FINDINGS, since: this.#mayBegin(run) ? ctx.now : null, isComplete: false, hasTraffic };
    this.#publish(
      entry,
      { kind: "canary", slot, run, report: own && isSameStep(own.run, run) ? own.report : fresh },
      ctx,
    );
  }

  #publish(entry: Entry, record: CanaryRecord, ctx: Context): void {
    entry.publishedAt = ctx.now;
    entry.publishAt = NEVER;
    this.#o.publish(record, ctx);
  }

  /** A cleared copy stays for as long as possible, because it supersedes the copies of hubs that are away. */
  #freeSlot(): number | undefined {
    const own = [...this.#entries.values()].flatMap(({ copies }) => copies.get(this.#o.self) ?? []);
    const used = new Set(own.map(({ slot }) => slot));
    for (let slot = 0; slot < CANARY_SLOTS; slot++) if (!used.has(slot)) return slot;
    this.#o.drops?.dropped("canaries");
    const cleared = own.filter(({ run }) => run.state === "cleared").sort((a, b) => a.run.changedAt - b.run.changedAt);
    const isClearedEverywhere = ({ run }: CanaryRecord): boolean =>
      [...(this.#entries.get(splitKey(run))?.copies.values() ?? [])].every((copy) => copy.run.state === "cleared");
    return (cleared.find(isClearedEverywhere) ?? cleared[0])?.slot;
  }

  #entryFor(run: Run): Entry {
    const key = splitKey(run);
    const known = this.#entries.get(key);
    if (known) return known;
    const entry = {
      run,
      copies: new Map(),
      comparison: null,
      visitors: new VisitorComparison(),
      hasCompared: false,
      publishedAt: 0,
      publishAt: NEVER,
    };
    this.#entries.set(key, entry);
    this.#splits = null;
    return entry;
  }

  #forget(key: string, origin: HubId, recordKey: string): void {
    const copies = this.#entries.get(key)?.copies;
    const copy = copies?.get(origin);
    if (copy && slotKey(canaryRecord, copy.slot) === recordKey) copies?.delete(origin);
    if (copies?.size !== 0) return;
    this.#entries.delete(key);
    this.#splits = null;
  }

  /** Returns null unless this hub is still watching a step. */
  #stepEnd({ run, copies }: Entry): Millis | null {
    const report = copies.get(this.#o.self)?.report;
    if (run.state !== "running" || !report || report.isComplete || report.since === null) return null;
    return report.since + run.everyMs;
  }

  #observed(run: Run, rows: readonly TrafficRow[], now: Millis): Observed[] {
    return rows.flatMap((figures) => {
      const cluster = this.#o.catalog.cluster(figures.cluster);
      const side = cluster && !figures.isSteered && isCurrent(figures, now) ? sideOf(run, cluster) : null;
      return cluster && side ? [{ side, region: cluster.record.region, figures }] : [];
    });
  }

  #describe(entry: Entry): Canary {
    const { run, copies } = entry;
    const otherwise = entry.visitors.isDoubtful ? DOUBTFUL : NO_TRAFFIC;
    const waiting = run.state === "running" ? (waitOf(run, copies, this.#o.catalog, this.#o.self) ?? otherwise) : null;
    const compared = run.result ?? findingsIn(run, copies).compared;
    return canaryOf(run, { compared, waiting, endsAt: this.#stepEnd(entry) }, serversUnder(run, this.#o.catalog));
  }
}
