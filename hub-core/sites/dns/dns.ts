/** Keeps the public records of the sites' hosts equal to their healthy addresses. SPEC/dns.md has the rules. */

import type { CheckOutcome } from "../../base/checks/outcome.ts";
import { canonical } from "../../base/json/canonical-json.ts";
import type { CatalogView } from "../../base/machine/catalog-view.ts";
import type { Context, ReplyContext } from "../../base/machine/outbox.ts";
import { isPublicHost } from "../../base/network/public-host.ts";
import { answered, type Reply, refused } from "../../base/problem.ts";
import { hash32 } from "../../base/random.ts";
import type { DurationMs, HubId, Millis } from "../../base/types.ts";
import { withheldIn } from "../../catalog/routing/index.ts";
import type { Host, States } from "../../hub/feature.ts";
import type { Declaration } from "../../services/declaration/declaration.ts";
import { recordValue, typeOf } from "../../services/declaration/dns-values.ts";
import { hostName } from "../../services/declaration/hosts.ts";
import { isListed, type NamespaceFilter } from "../../services/namespace-filter.ts";
import { withheldOf } from "../../services/serving/serving.ts";
import type { OutsideResult } from "../outside/check.ts";
import type { Clearance, DnsEntrance, DnsHost, DnsList, DnsPause, TakeOver } from "./answers.ts";
import type { DnsCall, DnsChange, DnsOutcome } from "./calls.ts";
import { decide, sorted } from "./decision.ts";
import { ALERTS, type Alert, alertOf, noticeOf } from "./messages.ts";
import { followObservers, type Observers } from "./observers.ts";
import { paceOf } from "./pace.ts";
import { Probes } from "./probes.ts";
import {
  DNS_SLOTS,
  type Entrance,
  entranceRecord,
  type Flag,
  type GossipedDnsRecord,
  type HostReport,
  MAX_NODE_ADDRESSES,
} from "./records.ts";
import { type HostName, keyOf, newestFlag, nextRevision, publishedAfter, Reports } from "./reports.ts";
import { RollCall } from "./roll-call.ts";
import {
  type KeptHost,
  keptHostsOf,
  lacksCertificate,
  nodesOf,
  providerOf,
  runningAmong,
  type Target,
  withDrain,
} from "./targets.ts";
import { UNSHARED } from "./text.ts";
import { clearanceOfAll, type HostState, hostView, shown } from "./view.ts";
import { type Found, type Turn, Writer } from "./writer.ts";

export type DnsHub = Host & States<"canaries" | "declarations">;

const NEVER: Millis = Number.POSITIVE_INFINITY;
const CALL_TIMEOUT_MS: DurationMs = 5_000;
const RECONSIDER_MS: DurationMs = 1_000;
const MAX_CALLS_AT_ONCE = 4;
const READ_EVERY = { leastMs: 25_000, perHostMs: 6_000 };
/** At most 300 calls in five minutes, a quarter of Cloudflare's limit. The burst lets all hosts fail over at once. */
const BUDGET = { burst: 4 * DNS_SLOTS, everyMs: 3_000 };
const MAX_RETRY_AFTER_MS: DurationMs = 600_000;

export class Dns {
  readonly #hub: DnsHub;
  readonly #self: HubId;
  readonly #catalog: CatalogView;
  readonly #isNode: boolean;
  readonly #observers: () => Observers;
  readonly #reports: Reports;
  readonly #probes: Probes;
  readonly #rollCall: RollCall;
  readonly #entrances = new Map<HubId, Entrance>();
  /** These three have the keys of `keyOf`. */
  #hosts = new Map<string, KeptHost>();
  readonly #writers = new Map<string, Writer>();
  readonly #calls = new Map<string, DnsCall & { readonly at: Millis; readonly revision: number | undefined }>();
  /** By namespace, the time at which its budget of calls is full again, and the end of the provider's rate limit. */
  readonly #budgets = new Map<string, { fullAt: Millis; limitedUntil: Millis }>();
  /** When each alert whose cause has appeared or gone will open or end. */
  #alertsAt = new Map<string, Millis>();
  #stated: DnsEntrance | null = null;
  #rules: unknown;
  #catalogVersion = 0;
  #reached = 0;
  #isStale = false;
  #nextAt: Millis = NEVER;

  constructor(hub: DnsHub, isNode: boolean) {
    this.#hub = hub;
    this.#self = hub.self.hubId;
    this.#catalog = hub.registry.catalog;
    this.#isNode = isNode;
    this.#observers = followObservers(hub);
    this.#reports = new Reports(this.#self, hub.registry);
    this.#probes = new Probes(() => paceOf(hub.config));
    this.#rollCall = new RollCall(hub.config.hub, hub.peers);
  }

  changed(origin: HubId, key: string, body: GossipedDnsRecord | null): void {
    this.#isStale = true;
    if (key !== entranceRecord.key) return this.#reports.changed(origin, key, body);
    if (body?.kind === "entrance") this.#entrances.set(origin, body);
    else this.#entrances.delete(origin);
    this.#rules = null;
  }

  /** Returns false if the check was another state machine's. */
  checked(token: number, outcome: CheckOutcome, now: Millis): boolean {
    if (!this.#probes.awaits(token)) return false;
    if (this.#probes.checked(token, outcome, now)) this.#isStale = true;
    return true;
  }

  visited(token: number, results: readonly OutsideResult[], now: Millis): void {
    if (this.#probes.visited(token, results, now)) this.#isStale = true;
  }

  get hasReports(): boolean {
    return !this.#reports.isEmpty;
  }

  nextDeadline(): Millis {
    return Math.min(this.#nextAt, this.#probes.nextDeadline());
  }

  /** Runs in every step, and costs a few comparisons while nothing changes. */
  review(ctx: ReplyContext): void {
    this.#readDeclarations(ctx);
    const answers = this.#rollCall.close(ctx.now);
    if (answers) this.#isStale = true;
    if (answers === "late") this.#checkAgain(ctx.now);
    const hasNews = this.#isStale || (this.#hosts.size > 0 && this.#catalog.version !== this.#catalogVersion);
    if ((hasNews || ctx.now >= this.#nextAt) && this.#hub.catchUp.done(ctx.now)) {
      this.#nextAt = NEVER;
      this.#forgetRemoved(ctx);
      this.#adoptPauses(ctx);
      this.#observe(ctx);
      this.#catalogVersion = this.#catalog.version;
      this.#isStale = false;
    }
    if (this.#probes.nextDeadline() <= ctx.now) this.#probes.tick(ctx);
  }

  called(id: string, outcome: DnsOutcome, ctx: ReplyContext): void {
    const { now } = ctx;
    this.#readDeclarations(ctx);
    const call = this.#calls.get(id);
    const kept = this.#hosts.get(id);
    const writer = this.#writers.get(id);
    this.#calls.delete(id);
    this.#isStale = true;
    if (!call || !kept || !writer) return;
    if (outcome.kind === "failed") {
      const { detail, retryAfterMs = 0 } = outcome;
      const budget = this.#budgetOf(kept);
      budget.limitedUntil = Math.max(budget.limitedUntil, now + Math.min(retryAfterMs, MAX_RETRY_AFTER_MS));
      if (writer.fault === null) ctx.log("warn", "dns_call_failed", { host: kept.host, detail });
      return writer.failed(detail, retryAfterMs > READ_EVERY.leastMs, now);
    }
    const before = this.#stateOf(kept, this.#observers(), now);
    const { published } = before.report;
    const turn = this.#turnIn(before);
    if (call.change) return this.#record(writer.changed(call.change, published, turn.pace, now), before, ctx);
    const isOutdated = call.revision !== published?.revision || call.settings !== kept.settings;
    if (outcome.kind !== "read" || isOutdated || now - call.at > 2 * CALL_TIMEOUT_MS) return;
    const assumed = published?.values.map((value) => ({ ...shown(value), ttl: published.ttlMs / 1_000 }));
    const records = outcome.records ?? assumed ?? [];
    this.#record(writer.read(records, before, turn.pace, now), before, ctx);
    const state = this.#stateOf(kept, before.observers, now);
    writer.follow(state, turn, now);
    if (writer.isDue(state, turn, now) && !this.#rollCall.holds(state.observers, call.at)) return;
    const change = writer.change(records, state, turn, now);
    if (change) this.#call(state, change, ctx);
  }

  list(filter: NamespaceFilter, ctx: Context): DnsHost[] {
    return this.#hostsFor(filter, ctx).map((kept) => this.#viewOf(kept, ctx.now));
  }

  stateEntrance(request: DnsEntrance, ctx: Context): Clearance {
    if (JSON.stringify(request) !== JSON.stringify(this.#stated)) {
      this.#stated = request;
      this.#rules = null;
    }
    const addresses = this.list({}, ctx).flatMap((host) => host.addresses);
    return clearanceOfAll(addresses.filter(({ hub_id }) => hub_id === this.#self));
  }

  pause(request: DnsPause, ctx: Context): Reply<DnsList> {
    const own = this.#hostsFor(request, ctx);
    const meant = own.filter(({ host }) => request.host === undefined || host === hostName(request.host));
    if (meant.length === 0) {
      const known = own.map(({ host }) => host).join(", ");
      const detail = known
        ? `The hubs keep no records of ${request.host}. They keep those of ${known}.`
        : `The hubs keep no DNS records in the namespace ${request.namespace}. Its sites file needs the key dns.`;
      return refused(404, "dns_host_unknown", detail);
    }
    for (const kept of meant) {
      const revision = nextRevision(this.pauseOf(kept), ctx.now);
      this.#reports.update(kept, { pause: { revision, isOn: request.paused } }, ctx);
    }
    const { side, mayWrite } = this.#observers();
    const hosts = meant.map((kept) => this.#viewOf(kept, ctx.now));
    if (side === "majority" && mayWrite) return answered({ hosts });
    return answered({ hosts: hosts.map((host) => ({ ...host, detail: UNSHARED })) });
  }

  /** It includes the hosts that are kept as soon as a node has stated its entrance. */
  hostsIn(declaration: Declaration): KeptHost[] {
    return keptHostsOf(declaration, this.#isNode || this.#entrances.size > 0);
  }

  pauseOf(name: HostName): Flag {
    const { pause } = this.#reports.merged(name);
    const saved = this.#hub.declarations.of(name.namespace)?.head.pauses?.find(({ host }) => host === name.host);
    return saved && saved.revision > pause.revision ? { revision: saved.revision, isOn: true } : pause;
  }

  /** True if a pause keeps the service's clusters from replacing each other. */
  isPaused(namespace: string, service: string): boolean {
    return [...this.#hosts.values()].some(
      (kept) => kept.clusters && kept.namespace === namespace && kept.service === service && this.pauseOf(kept).isOn,
    );
  }

  takeOver(present: Declaration, wanted: Declaration): TakeOver | undefined {
    const nodes = [...this.#entrances.values()].flatMap(({ addresses }) => addresses);
    const valuesOf = ({ clusters }: KeptHost): string[] => sorted(clusters?.map(({ value }) => value) ?? nodes);
    const known = new Map(this.hostsIn(present).map((kept) => [kept.host, kept]));
    const added = this.hostsIn(wanted).filter((kept) => {
      const before = known.get(kept.host);
      if (!before || providerOf(before) !== providerOf(kept)) return true;
      const movesToNodes = before.clusters && !kept.clusters && !this.pauseOf(kept).isOn;
      if (movesToNodes && lacksCertificate(kept, this.#entrances)) return true;
      // A private address may pass the hubs' checks although no visitor can reach it.
      return valuesOf(before).every(isPublicHost) && !valuesOf(kept).every(isPublicHost);
    });
    const hosts = added.map((kept) => ({ host: kept.host, records: valuesOf(kept).map(shown) }));
    const uncertified = added.flatMap((kept) =>
      !kept.clusters && lacksCertificate(kept, this.#entrances) ? kept.host : [],
    );
    return added[0] && { settings: added[0].settings, hosts, uncertified };
  }

  #hostsFor(filter: NamespaceFilter, ctx: Context): KeptHost[] {
    this.#readDeclarations(ctx);
    return [...this.#hosts.values()].filter(({ namespace }) => isListed(namespace, filter));
  }

  #viewOf(kept: KeptHost, now: Millis): DnsHost {
    return hostView(this.#stateOf(kept, this.#observers(), now), now);
  }

  #readDeclarations(ctx: Context): void {
    const { declarations } = this.#hub;
    if (this.#rules === declarations.rules) return;
    const possible = declarations.all().flatMap(({ declaration }) => keptHostsOf(declaration, true));
    this.#publishEntrance(possible, ctx);
    const hosts = possible.filter(({ clusters }) => clusters || this.#entrances.size > 0).slice(0, DNS_SLOTS);
    this.#hosts = new Map(hosts.map((kept) => [keyOf(kept), kept]));
    this.#rules = declarations.rules;
    this.#isStale = true;
  }

  /** The addresses are published even without `dns`, once, because the first apply shows them. */
  #publishEntrance(hosts: readonly KeptHost[], ctx: Context): void {
    if (!this.#stated) return;
    const { addresses, ready, leaving } = this.#stated;
    const values = addresses.flatMap((each) => recordValue(each) ?? []).filter((each) => typeOf(each) !== "CNAME");
    const served = hosts.filter(({ host, url }) => ready.includes(host) || ready.includes(new URL(url).hostname));
    const entrance = {
      kind: "entrance",
      addresses: sorted(values).slice(0, MAX_NODE_ADDRESSES),
      ready: served.slice(0, DNS_SLOTS).map(({ host }) => hash32(host)),
      leaving: leaving && hosts.length > 0,
    } as const;
    const known = this.#entrances.get(this.#self);
    if (known ? canonical(known) !== canonical(entrance) : values.length > 0)
      this.#hub.registry.publishRecord(entrance, ctx);
  }

  #forgetRemoved(ctx: Context): void {
    const { declarations, announce } = this.#hub;
    const namespaces = new Set(Array.from(this.#hosts.values(), ({ namespace }) => namespace));
    for (const key of this.#writers.keys()) if (!this.#hosts.has(key)) this.#writers.delete(key);
    for (const namespace of this.#budgets.keys()) if (!namespaces.has(namespace)) this.#budgets.delete(namespace);
    // A hub that has lost its disk may get its reports back before the declaration.
    const removed = this.#reports.keepOnly(
      (name) => this.#hosts.has(keyOf(name)) || !declarations.of(name.namespace),
      ctx,
    );
    for (const report of removed) {
      // An alert covers the namespace, so another host inherits it.
      const heir = [...this.#hosts.values()].find(({ namespace }) => namespace === report.namespace);
      for (const alert of ALERTS) {
        const flag = report[alert.flag];
        if (!heir && flag.isOn) announce(alertOf(alert, report.namespace, flag), ctx);
        if (heir && flag.revision > this.#reports.merged(heir)[alert.flag].revision)
          this.#reports.update(heir, { [alert.flag]: flag }, ctx);
      }
    }
  }

  /** Copies the pauses of a restore into the reports, because the next version lacks them. */
  #adoptPauses(ctx: Context): void {
    for (const kept of this.#hosts.values()) {
      if (!this.#hub.declarations.of(kept.namespace)?.head.pauses) continue;
      const pause = this.pauseOf(kept);
      if (pause.revision > this.#reports.merged(kept).pause.revision) this.#reports.update(kept, { pause }, ctx);
    }
  }

  #observe(ctx: ReplyContext): void {
    const { now } = ctx;
    const self = this.#self;
    const hosts = [...this.#hosts.values()];
    const observers = hosts.length > 0 ? this.#observers() : null;
    if (!observers?.hubs.some(({ hubId }) => hubId === self)) {
      this.#writers.clear();
      this.#alertsAt.clear();
      for (const kept of hosts)
        if (this.#reports.of(kept, self)) this.#reports.update(kept, { findings: [], targets: [], fault: null }, ctx);
      return this.#probes.follow([], now);
    }
    if (observers.reached > this.#reached) this.#checkAgain(now);
    this.#reached = observers.reached;
    this.#shareFindings(hosts, ctx);
    const states = hosts.map((kept) => this.#stateOf(kept, observers, now));
    this.#startReads(states, ctx);
    const pending = this.#alertsAt;
    this.#alertsAt = new Map();
    if (observers.hubs[0]?.hubId !== self || !observers.mayWrite) return;
    for (const [namespace, own] of Map.groupBy(states, ({ kept }) => kept.namespace))
      for (const alert of ALERTS) this.#reviewAlert(alert, namespace, own, pending, ctx);
  }

  /** A region that returns brings findings from the time when it could reach nothing. */
  #checkAgain(now: Millis): void {
    this.#probes.repeatAll();
    for (const writer of this.#writers.values()) writer.settle(paceOf(this.#hub.config), now);
  }

  #shareFindings(hosts: readonly KeptHost[], ctx: Context): void {
    const all = hosts.map((kept) => {
      const report = this.#reports.merged(kept);
      const { findings, published } = report;
      const targets = this.#targetsOf(kept, report, ctx.now);
      const followed = targets.map(({ probe, drain, value }) => ({
        probe,
        isDrained: drain !== null,
        isPublished: published?.values.includes(value) ?? false,
        stored: findings.find((each) => each.probe === probe.id),
      }));
      return { kept, followed, targets: targets.map(({ server, value, drain }) => ({ server, value, drain })) };
    });
    this.#probes.follow(
      all.flatMap(({ followed }) => followed),
      ctx.now,
    );
    for (const { kept, followed, targets } of all) {
      const findings = followed.flatMap(({ probe }) => this.#probes.findingOf(probe) ?? []);
      this.#reports.update(kept, { findings, targets, fault: this.#writerOf(kept).fault }, ctx);
    }
  }

  #startReads(states: readonly HostState[], ctx: ReplyContext): void {
    const { now } = ctx;
    const due = states.map((state) => {
      const writer = this.#writerOf(state.kept);
      const turn = this.#turnIn(state);
      return { state, at: writer.follow(state, turn, now), willWrite: writer.isDue(state, turn, now) };
    });
    for (const { state, at, willWrite } of due.sort((a, b) => a.at - b.at)) {
      this.#nextAt = Math.min(this.#nextAt, ...state.targets.map(({ changesAt = NEVER }) => changesAt));
      // The end of a call leads to another review.
      if (this.#calls.has(keyOf(state.kept)) || this.#calls.size >= MAX_CALLS_AT_ONCE) continue;
      if (!state.observers.mayWrite) {
        // The end of a silence changes nothing in the catalog.
        this.#nextAt = Math.min(this.#nextAt, paceOf(this.#hub.config).beat.from(now + RECONSIDER_MS));
        continue;
      }
      const { fullAt, limitedUntil } = this.#budgetOf(state.kept);
      const startAt = Math.max(at, limitedUntil, fullAt - BUDGET.burst * BUDGET.everyMs);
      if (startAt > now) this.#nextAt = Math.min(this.#nextAt, startAt);
      else if (willWrite && !this.#rollCall.holds(state.observers, now))
        this.#nextAt = Math.min(this.#nextAt, this.#rollCall.ask(state.observers, ctx));
      else this.#call(state, null, ctx);
    }
  }

  #reviewAlert(
    alert: Alert,
    namespace: string,
    states: readonly HostState[],
    pending: ReadonlyMap<string, Millis>,
    ctx: Context,
  ): void {
    const cause = states.map((state) => alert.causeIn(state, this.#catalog)).find(Boolean);
    const last = newestFlag(states.map(({ report }) => report[alert.flag]));
    if (last.isOn === (cause !== undefined)) return;
    const key = `${namespace} ${alert.flag}`;
    const at = pending.get(key) ?? ctx.now + alert.afterMs;
    if (ctx.now < at) {
      this.#alertsAt.set(key, at);
      this.#nextAt = Math.min(this.#nextAt, at);
      return;
    }
    const next = { revision: nextRevision(last, ctx.now), isOn: !last.isOn };
    for (const { kept } of states) this.#reports.update(kept, { [alert.flag]: next }, ctx);
    this.#hub.announce(alertOf(alert, namespace, next.isOn ? next : last, cause), ctx);
  }

  #call({ kept, report }: HostState, change: DnsChange | null, ctx: ReplyContext): void {
    const call = { id: keyOf(kept), settings: kept.settings, host: kept.host, change, timeoutMs: CALL_TIMEOUT_MS };
    const budget = this.#budgetOf(kept);
    budget.fullAt = Math.max(budget.fullAt, ctx.now) + BUDGET.everyMs;
    this.#calls.set(call.id, { ...call, at: ctx.now, revision: report.published?.revision });
    ctx.emit({ kind: "call-dns", call });
  }

  #record(found: Found | null, state: HostState, ctx: Context): void {
    if (!found) return;
    const { kept, report } = state;
    const published = publishedAfter(report.published, { ...found, hubId: this.#self }, ctx.now);
    this.#reports.update(kept, { published }, ctx);
    ctx.log("info", "dns_records_changed", { host: kept.host, records: found.values.join(), reason: found.reason });
    const notice = noticeOf(found, state, ctx.now);
    if (notice) this.#hub.announce(notice, ctx);
  }

  #targetsOf(kept: KeptHost, report: HostReport, now: Millis): Target[] {
    const clusters = kept.clusters?.map((each) => withDrain(each, report, this.#catalog, kept.settings.ttl_ms, now));
    if (!clusters) return nodesOf(kept, this.#entrances, { catalog: this.#catalog, self: this.#self }, report);
    // A canary may have stopped or replaced a version before the delivery was changed.
    const withheld = withheldOf(this.#catalog, this.#hub.canaries.splits, kept.namespace, kept.service);
    const barred = withheldIn(this.#catalog, this.#hub.canaries.splits, kept);
    return clusters.map((each) => {
      if (barred.has(each.server)) return { ...each, drain: "has a version that is withheld", isLastResort: false };
      return withheld.includes(each.server) ? { ...each, priority: Number.POSITIVE_INFINITY } : each;
    });
  }

  #stateOf(kept: KeptHost, observers: Observers, now: Millis): HostState {
    const report = this.#reports.merged(kept);
    const published = report.published?.values ?? [];
    const targets = this.#targetsOf(kept, report, now);
    const seen = observers.hubs.map((hub) => ({ ...hub, ...this.#reports.of(kept, hub.hubId) }));
    const candidates = targets.map((target) => ({
      ...target,
      findings: seen.flatMap(({ name, findings }) => {
        const finding = findings?.find(({ probe }) => probe === target.probe.id);
        return finding ? { ...finding, from: name } : [];
      }),
    }));
    const running = runningAmong(this.#entrances, this.#catalog);
    const decision = decide({
      candidates,
      published,
      // With the fallback in DNS, a running node could never get a certificate.
      fallback:
        !kept.clusters && lacksCertificate(kept, running.size > 0 ? running : this.#entrances) ? null : kept.fallback,
      needed: observers.reached === 1 && observers.side !== "minority" ? 1 : 2,
      rival: observers.side === "majority" ? null : (this.#writers.get(keyOf(kept))?.rivalAt(now) ?? null),
    });
    const faults = seen.flatMap(({ hubId, fault }) => (fault ? { hubId, detail: fault } : []));
    return { kept, targets, report, observers, faults, decision };
  }

  #turnIn({ observers, faults }: HostState): Turn {
    const self = this.#self;
    const fails = (id: HubId): number => Number(faults.some(({ hubId }) => hubId === id));
    const order = observers.hubs.map(({ hubId }) => hubId).sort((a, b) => fails(a) - fails(b));
    const stampAt = (id: HubId): number => this.#catalog.hub(id)?.record?.declaredStamp ?? 0;
    return {
      pace: paceOf(this.#hub.config),
      rank: order.indexOf(self) + Number(observers.yields),
      readEveryMs: Math.max(READ_EVERY.leastMs, this.#hosts.size * READ_EVERY.perHostMs),
      // A newer declaration may no longer have the host.
      mayWrite: observers.mayWrite && order.includes(self) && order.every((id) => stampAt(id) <= stampAt(self)),
    };
  }

  #writerOf(kept: KeptHost): Writer {
    return this.#writers.getOrInsertComputed(
      keyOf(kept),
      () => new Writer(this.#reports.of(kept, this.#self)?.fault ?? null),
    );
  }

  #budgetOf({ namespace }: KeptHost): { fullAt: Millis; limitedUntil: Millis } {
    return this.#budgets.getOrInsertComputed(namespace, () => ({ fullAt: 0, limitedUntil: 0 }));
  }
}
