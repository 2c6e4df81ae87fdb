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
import { Cohorts, type Marked, PATIENCE_MS } from "./cohorts.ts";
import { addFindings, Comparison, NO_FINDINGS } from "./comparison.ts";
import { CANARY_SLOTS, type CanaryRecord, canaryRecord, MAX_STEPS, type Run } from "./records.ts";
import { RefusedRoutes } from "./refused-routes.ts";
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
import { causeToStop, fewestCompared, findingsIn, type Wait, waitOf } from "./verdict.ts";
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
  refusedRoutes: RefusedRoutes;
  cohorts: Cohorts;
  /** True if comparable requests have been reported since the last review. */
  hasCounted: boolean;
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

const DOUBTED: Readonly<Record<"writes" | "keys", Wait>> = {
  writes: { reason: "traffic", detail: "the new version fails, refuses or delays most of its writes" },
  keys: { reason: "traffic", detail: "the new version fails, refuses or delays most requests of its sticky keys" },
};
const REFUSED_ROUTE: Wait = {
  reason: "traffic",
  detail: "the new version refuses every request for a route that the old one serves. Look for 4xx statuses in its log",
};
const NO_WRITE: Wait = { reason: "traffic", detail: "the new version has not served a write yet" };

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
      const observed = entry.cohorts.sift(this.#observed(entry.run, ofService, now), entry.comparison.slowMs, now);
      entry.hasCounted ||= observed.length > 0;
      if (entry.hasCounted) this.#nextAt = 0;
      for (const { side, figures } of observed) entry.visitors.count(side, figures);
      const found = entry.comparison.add(observed, now);
      const hasServedWrite = own.report.hasServedWrite || entry.cohorts.hasServedWrite("new");
      if (!found && own.report.hasTraffic && hasServedWrite === own.report.hasServedWrite) continue;
      const report = {
        ...own.report,
        ...addFindings(own.report, found ?? NO_FINDINGS),
        hasTraffic: true,
        hasServedWrite,
      };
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
        if (!side) continue;
        entry.visitors.add(side, sample);
        entry.refusedRoutes.add(side, sample);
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
      const canaries = inForce.filter(isAsked).map((entry) => this.#describe(entry, ctx.now));
      return answered({ canaries: canaries.sort((a, b) => b.started_at.localeCompare(a.started_at)) });
    }
    const known = this.#entries.get(splitKey(request));
    const next = runAfter(request, {
      current: known?.run,
      compared: known ? this.#describe(known, ctx.now).compared : NO_FINDINGS.compared,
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
    return answered(this.#describe(entry, ctx.now));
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
      const endsAt = this.#stepEnd(entry) ?? NEVER;
      // A step that is held may be released by the mere passing of time.
      nextAt = Math.min(nextAt, entry.publishAt, endsAt > ctx.now ? endsAt : ctx.now + REPORT_MS);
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
    const isOver = own.report.isComplete || (endsAt !== null && endsAt <= now);
    // Other hubs may not see the requests that give this one a reason to wait, but they wait for its report.
    const isComplete = isOver && !this.#holdOf(entry, now);
    if (begins) this.#publish(entry, { ...own, report: { ...own.report, since: now } }, ctx);
    else if (isComplete !== own.report.isComplete)
      this.#publish(entry, { ...own, report: { ...own.report, isComplete } }, ctx);
    else if (entry.publishAt <= now) this.#publish(entry, own, ctx);
  }

  /** A canary is started before its version is deployed, and the deployment must not use up the first step. */
  #mayBegin(run: Run): boolean {
    return run.state === "running" && isDeployed(run, this.#o.catalog);
  }

  #judge(entry: Entry, ctx: Context): void {
    const { self, catalog, isSynced, announce } = this.#o;
    const { run, copies, cohorts, hasCompared, hasCounted } = entry;
    entry.hasCompared = false;
    entry.hasCounted = false;
    const findings = findingsIn(run, copies);
    const proof = entry.visitors.proof ?? cohorts.proof(ctx.now);
    const cause = proof ? "errors" : causeToStop(run, findings);
    const ended = { changedAt: ctx.now, result: proof ?? findings.compared };
    if (cause) {
      this.#change(entry, { ...run, ...ended, state: "stopped", cause }, ctx);
      return announce(announcementOf(entry.run, ended.result), ctx);
    }
    // Only a hub that has just got requests advances, so that old counts are never enough.
    if (!hasCounted || !isSynced(ctx.now) || entry.visitors.isDoubtful) return;
    const side = this.#onlySide(entry, ctx.now);
    if (!hasCompared && !side) return;
    const wait = waitOf(run, copies, catalog, self, side !== null);
    // Its writers may all be on the old side.
    const lacksWrite = this.#holdOf(entry, ctx.now) === NO_WRITE && this.#isOverdue(entry, ctx.now);
    if (wait && !(lacksWrite && wait.reason === "time")) return;
    const next = { ...run, step: run.step + 1, changedAt: ctx.now };
    if (!promotesNext(run)) this.#change(entry, next, ctx);
    else if (side !== "old" && !lacksWrite)
      this.#change(entry, { ...next, ...ended, state: "promoted", replaced: replacedBy(run, catalog) }, ctx);
    else this.#change(entry, { ...next, steps: [...run.steps, 100] }, ctx);
  }

  /** The side that has all comparable requests, if no further ones would allow a comparison (CANARY-15). */
  #onlySide(entry: Entry, now: Millis): "old" | "new" | null {
    const { run, copies, cohorts } = entry;
    if (percentOf(run) === 100) return cohorts.newRequests >= run.minRequests ? "new" : null;
    const side = cohorts.sideOfAllKeys(run.minRequests, run.everyMs, now);
    if (side !== "old") return side;
    if (promotesNext(run) && !mayAddStep(run)) return null;
    // A hub that has keys on both sides can end the step without adding one.
    if (fewestCompared(run, copies) >= run.minRequests && !this.#isOverdue(entry, now)) return null;
    // The keys of an ejected version are on the old side too.
    return serversUnder(run, this.#o.catalog).some(({ canary, isEligible }) => canary && isEligible) ? side : null;
  }

  /** Why this hub does not report the step as complete, although its time may be over (CANARY-10, CANARY-13). */
  #holdOf(entry: Entry, now: Millis): Wait | null {
    const { run, copies, cohorts } = entry;
    if (run.state !== "running") return null;
    const doubted = cohorts.doubted(now);
    if (doubted) return DOUBTED[doubted];
    if (entry.refusedRoutes.hasAny(now)) return REFUSED_ROUTE;
    if (!promotesNext(run) || !cohorts.expectsWrites(now)) return null;
    if (copies.values().some((copy) => copy.report.hasServedWrite && isSameRun(copy.run, run))) return null;
    return mayAddStep(run) || !this.#isOverdue(entry, now) ? NO_WRITE : null;
  }

  #isOverdue({ run, copies }: Entry, now: Millis): boolean {
    return now >= (copies.get(this.#o.self)?.report.since ?? NEVER) + run.everyMs + PATIENCE_MS;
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
    if (run.state !== "running" || !isSameRun(run, entry.run)) {
      entry.comparison = null;
      entry.cohorts = new Cohorts();
    }
    if (!isSameStep(run, entry.run)) {
      entry.visitors = new VisitorComparison();
      entry.refusedRoutes = new RefusedRoutes();
      entry.cohorts.beginStep();
    }
    entry.run = run;
    this.#splits = null;
  }

  #copy(entry: Entry, ctx: Context): void {
    const { run } = entry;
    const own = entry.copies.get(this.#o.self);
    const slot = own?.slot ?? this.#freeSlot();
    if (slot === undefined) return;
    const { hasTraffic = false, hasServedWrite = false } = own && isSameRun(own.run, run) ? own.report : {};
    const since = this.#mayBegin(run) ? ctx.now : null;
    const fresh = { ...NO_FINDINGS, since, isComplete: false, hasTraffic, hasServedWrite };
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
      refusedRoutes: new RefusedRoutes(),
      cohorts: new Cohorts(),
      hasCounted: false,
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

  #observed(run: Run, rows: readonly TrafficRow[], now: Millis): Marked[] {
    return rows.flatMap((figures) => {
      const cluster = this.#o.catalog.cluster(figures.cluster);
      const side = cluster && isCurrent(figures, now) ? sideOf(run, cluster) : null;
      const { cohort = 0, isSteered = false, isVisit } = figures;
      // A caller of plain `/proxy` that picks its cluster must not change what counts as usual.
      if (!cluster || !side || (isSteered && !isVisit)) return [];
      return [{ side, region: cluster.record.region, figures, cohort, isSteered }];
    });
  }

  #waitOf(entry: Entry, now: Millis): Wait {
    const { run, copies, cohorts, visitors } = entry;
    const side = this.#onlySide(entry, now);
    const wait = waitOf(run, copies, this.#o.catalog, this.#o.self, side !== null);
    if (wait?.reason === "clusters") return wait;
    if (wait?.reason === "traffic" && cohorts.hasSteered)
      return { ...wait, detail: `${wait.detail}. Visits whose filter allows only one version are not compared` };
    if (wait && wait.reason !== "time") return wait;
    const hold = this.#holdOf(entry, now);
    if (hold) return hold;
    if (side === "old")
      return {
        reason: "traffic",
        detail: "no sticky key is within the share, so the next step follows without a comparison",
      };
    return wait ?? (visitors.isDoubtful ? DOUBTFUL : NO_TRAFFIC);
  }

  #describe(entry: Entry, now: Millis): Canary {
    const { run, copies } = entry;
    const waiting = run.state === "running" ? this.#waitOf(entry, now) : null;
    const compared = run.result ?? findingsIn(run, copies).compared;
    return canaryOf(run, { compared, waiting, endsAt: this.#stepEnd(entry) }, serversUnder(run, this.#o.catalog));
  }
}

function promotesNext({ step, steps }: Run): boolean {
  return step + 2 >= steps.length;
}

/** A further step at 100 % moves all clients, as the promotion would, but can still stop the version. */
function mayAddStep(run: Run): boolean {
  return percentOf(run) < 100 && run.steps.length < MAX_STEPS;
}
