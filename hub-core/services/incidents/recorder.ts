/**
 * Opens, extends and ends incidents. One hub does this for the whole federation. Its input is the replicated records
 * alone, so the next hub in line continues without a handover and without a quorum.
 */
import type { HubView } from "../../base/machine/catalog-view.ts";
import type { Context } from "../../base/machine/outbox.ts";
import { hash32 } from "../../base/random.ts";
import type { DurationMs, Millis } from "../../base/types.ts";
import { id as nameCodec } from "../../base/wire/catalog.ts";
import { type Codec, encode } from "../../base/wire/codec.ts";
import { NEWEST_VERSION } from "../../base/wire/versions.ts";
import type { Host } from "../../hub/feature.ts";
import { RECENT_MS } from "../traffic/recent-visits.ts";
import { returnNear } from "./absence.ts";
import {
  changesBefore,
  type Sources,
  sampleQuestions,
  servicesOf,
  withFormerPrimaries,
  withRemainingOf,
} from "./evidence.ts";
import { causesFirst, findFaults, hurtsVisitors, isOutage, outcomeOf, sharedBy, sizeOf, subjectOf } from "./faults.ts";
import { incidentFor } from "./grouping.ts";
import { keepDecisions } from "./kept-decisions.ts";
import type { Ledger } from "./ledger.ts";
import { isAnswering } from "./outages.ts";
import {
  affectedService,
  endpointsIn,
  type Fault,
  fault as faultCodec,
  type IncidentReport,
  MAX_SERVICES_NAMED,
  priorChange,
} from "./records.ts";
import type { Found, Scene } from "./scene.ts";
import { trialEndOf } from "./trial.ts";
import { VanishedServices } from "./vanished-services.ts";

/** A report that was written in this step. `before` is null if it opened the incident. */
export interface Revision {
  readonly id: string;
  readonly before: IncidentReport | null;
}

interface Draft extends Revision {
  readonly beganAt: Millis;
  /** The listed faults, and those that have just joined. */
  readonly faults: Fault[];
  /** The position of each subject in `faults`. */
  readonly positions: Map<string, number>;
  /** The subjects of the faults that exist now. */
  readonly current: Set<string>;
}

const LEAST_WINDOW_MS: DurationMs = 10_000;
/** A new fault waits this long for others with the same cause. */
const GATHER_MS: DurationMs = 300;
/** It waits longer while hubs are failing, because their region may turn out to be the cause. */
const GATHER_IN_DOUBT_MS: DurationMs = 1_500;
/** A cluster's record is missing for a moment when it changes its owner. */
const LINGER_MS: DurationMs = 2_000;
/** Alarms of failed hubs expire without any event. */
const RECHECK_MS: DurationMs = 30_000;
/** A hub that runs again needs up to this long for its catalog, and then some checks. */
const CATCH_UP_MS: DurationMs = 30_000;
/** Beyond this number, further faults join the newest incident. It leaves half of the slots to ended ones. */
const MAX_OPEN = 256;
/** Only this many incidents wait for a service without clusters, so that abandoned services cannot hide a new outage. */
const MAX_AWAITING = 192;
/** Together with the decisions and the tally, these limits keep a record within a frame. */
const BYTES = { faults: 6_144, namesOfCause: 1_024, services: 2_048, changes: 2_048 };
/** More faults than this never fit into a report. */
const MAX_DRAFTED = 256;

export class Recorder {
  readonly vanished = new VanishedServices();
  readonly #hub: Sources & Pick<Host, "config" | "metrics">;
  readonly #ledger: Ledger;
  /** Since when a fault has belonged to no incident. */
  #gatheringSince: Millis | null = null;
  /** Since when each open incident has had no fault. */
  #faultlessSince = new Map<string, Millis>();
  /** When each current fault of an endpoint was first found. */
  #endpointsSince = new Map<string, Millis>();
  /** The incident of each current fault, because a report lists only some of many. */
  #assigned = new Map<string, string>();
  #dueAt: Millis = Number.POSITIVE_INFINITY;

  constructor(hub: Sources & Pick<Host, "config" | "metrics">, ledger: Ledger) {
    this.#hub = hub;
    this.#ledger = ledger;
  }

  /** True while a review must see the recovery of an endpoint, even if its incident was dismissed. */
  get followsEndpoints(): boolean {
    return this.#endpointsSince.size > 0;
  }

  nextDeadline(): Millis {
    return this.#dueAt;
  }

  /** Call while another hub records. */
  rest(): void {
    this.#gatheringSince = null;
    this.#faultlessSince.clear();
    this.#endpointsSince.clear();
    this.#assigned.clear();
    this.vanished.forget();
    this.#dueAt = Number.POSITIVE_INFINITY;
  }

  review(scene: Scene, ctx: Context): Revision[] {
    this.#dueAt = Number.POSITIVE_INFINITY;
    const drafts = this.#draft(this.#find(scene), scene);
    // A fault that waits for a successful visit ends when the visits are no longer recent.
    if (drafts.length > 0) for (const { at } of scene.visits) this.#wakeAt(at + RECENT_MS);
    const faultlessSince = this.#faultlessSince;
    this.#faultlessSince = new Map();
    const lasting = new Set(drafts.flatMap(({ current }) => [...current]));
    this.#assigned = new Map(drafts.flatMap(({ id, current }) => Array.from(current, (subject) => [subject, id])));
    return drafts.filter((draft, newer) => {
      const since = faultlessSince.get(draft.id) ?? scene.now;
      const report = this.#reportOf(draft, lasting, since, scene, newer >= MAX_AWAITING);
      if (draft.before && changingPartOf(report) === changingPartOf(draft.before)) return false;
      this.#ledger.write(draft.id, { report: { ...report, revision: report.revision + 1 } }, ctx);
      return true;
    });
  }

  /** Leaves out the faults that have lasted since a person ended their incident (INC-15). */
  #find(scene: Scene): Found[] {
    const recorded = this.#ledger.open().flatMap(({ report }) => report.faults);
    const found = findFaults(scene, recorded, this.vanished.find(scene, recorded, this.#ledger)).map((fault) => ({
      ...fault,
      since: this.#endpointsSince.get(subjectOf(fault)) ?? fault.since,
    }));
    this.#endpointsSince = new Map(
      found.filter(({ kind }) => kind === "endpoint").map((fault) => [subjectOf(fault), fault.since]),
    );
    if (found.length === 0) return found;
    const dismissed = this.#ledger.dismissed();
    // An end in the future is from a wrong clock, and would hide new faults.
    const covers = ({ since, end }: Fault, fault: Fault): boolean =>
      fault.since === since || (end !== null && fault.since <= end.at && end.at <= scene.now);
    // The faults that did not fit into the report were dismissed with it.
    const overfull = [...this.#ledger.all()].flatMap(({ report: { beganAt, endedAt, faults, unlisted } }) =>
      unlisted > 0 && endedAt !== null && endedAt <= scene.now && faults.some(({ end }) => end?.outcome === "dismissed")
        ? { beganAt, endedAt, faults: faults.map((each) => ({ ...each, end: null })) }
        : [],
    );
    const wasUnlisted = (fault: Fault): boolean => {
      const later = overfull.filter(({ endedAt }) => fault.since <= endedAt);
      return incidentFor(fault, later, found, this.#windowMs) !== undefined;
    };
    return found.filter(
      (fault) => !dismissed.get(subjectOf(fault))?.some((each) => covers(each, fault)) && !wasUnlisted(fault),
    );
  }

  /** Assigns each fault to an open incident, or to a new one once the faults are gathered. */
  #draft(found: readonly Found[], scene: Scene): Draft[] {
    const { now } = scene;
    const drafts: Draft[] = this.#ledger.open().map(({ id, report }) => ({
      id,
      before: report,
      beganAt: report.beganAt,
      faults: [...report.faults],
      positions: new Map(report.faults.map((fault, index) => [subjectOf(fault), index])),
      current: new Set(),
    }));
    const byId = new Map(drafts.map((draft) => [draft.id, draft]));
    const listing = new Map(Array.from(this.#assigned, ([subject, id]) => [subject, byId.get(id)]));
    // A fault that two recorders have listed stays in the oldest incident, unless that is about their partition (INC-7).
    const isWide = ({ faults }: Draft): number => Number(faults.some(({ namespace }) => namespace === null));
    for (const draft of drafts.toSorted((a, b) => isWide(b) - isWide(a)))
      for (const fault of draft.faults) if (!fault.end) listing.set(subjectOf(fault), draft);
    const isOwnRegion = ({ kind, name }: Fault): boolean => kind === "region" && name === scene.self.region;
    let isGathering = false;
    // A new fault may belong to one that the report does not list, so the known ones come first.
    const isNew = (fault: Fault): number => Number(!listing.get(subjectOf(fault)));
    const { 0: known = [], 1: fresh = [] } = Object.groupBy(found, isNew);
    for (const fault of [...known, ...fresh]) {
      if (fault.kind === "errors") this.#wakeAt(now + RECHECK_MS);
      let draft = listing.get(subjectOf(fault));
      if (!draft && fault.notBefore > now) {
        this.#wakeAt(fault.notBefore);
        continue;
      }
      // A consequence waits for its cause, so that it does not join an older incident first.
      if (!draft && isGathering) continue;
      // The hub that recorded this region's absence may have announced its end just before it was lost itself.
      const candidates = fault.kind === "region" ? drafts.filter(({ faults }) => !faults.some(isOwnRegion)) : drafts;
      draft ??=
        incidentFor(fault, candidates, found, this.#windowMs) ?? (drafts.length >= MAX_OPEN ? drafts[0] : undefined);
      if (!draft) {
        isGathering = !this.#isGathered(fault, scene);
        if (isGathering) continue;
        draft = {
          id: this.#idFor(fault),
          before: null,
          beganAt: Math.min(fault.since, now),
          faults: [],
          positions: new Map(),
          current: new Set(),
        };
        drafts.unshift(draft);
      }
      join(draft, fault);
    }
    if (!isGathering) this.#gatheringSince = null;
    return drafts;
  }

  #isGathered({ kind }: Fault, { catalog, now }: Scene): boolean {
    const isInDoubt = ({ hubId, state, tier }: HubView): boolean =>
      state === "suspect" ||
      (state === "failed" && tier !== "local" && now - catalog.hubSince(hubId) < GATHER_IN_DOUBT_MS);
    this.#gatheringSince ??= now;
    const waitMs = kind !== "region" && [...catalog.hubs()].some(isInDoubt) ? GATHER_IN_DOUBT_MS : GATHER_MS;
    if (now >= this.#gatheringSince + waitMs) return true;
    this.#wakeAt(this.#gatheringSince + waitMs);
    return false;
  }

  /** Hubs that record the same fault choose the same id, also on both sides of a partition (INC-7). */
  #idFor(fault: Found): string {
    const name = `${subjectOf(fault)} ${fault.occurrence}`;
    for (let salt = 0; ; salt += 2) {
      const id = [salt, salt + 1]
        .map((each) => hash32(name, each).toString(16).padStart(8, "0"))
        .join("")
        .slice(0, 12);
      if (!this.#ledger.get(id)) return id;
    }
  }

  #reportOf(
    draft: Draft,
    lasting: ReadonlySet<string>,
    faultlessSince: Millis,
    scene: Scene,
    mustMakeRoom: boolean,
  ): IncidentReport {
    const { catalog, now, self, absence } = scene;
    const { id, before, beganAt, current } = draft;
    const sources = this.#hub;
    const at = Math.max(now, beganAt);
    const explained = draft.faults.map((fault) => withFormerPrimaries(fault, sources));
    const all = explained.map((fault): Fault => {
      if (fault.end || current.has(subjectOf(fault))) return fault;
      const outcome = lasting.has(subjectOf(fault)) ? "merged" : outcomeOf(fault, draft.faults, scene, mustMakeRoom);
      if (outcome === "recovered" && fault.kind === "service" && !isAnswering(fault, scene)) {
        const trialEnd = trialEndOf(fault, scene, sources.config.registry.unhealthyThreshold);
        if (now < trialEnd) {
          this.#wakeAt(trialEnd);
          return fault;
        }
      }
      return outcome ? { ...fault, end: { at, outcome } } : fault;
    });
    const faults = listedOf(all);
    const listed = new Set(faults.map(subjectOf));
    const unlisted = Math.max(before?.unlisted ?? 0, [...current].filter((subject) => !listed.has(subject)).length);
    const hasGrown = sizeOf(all) > sizeOf(before?.faults ?? []);
    const named = [...(before?.services ?? []), ...(hasGrown ? servicesOf(all, sources) : [])];
    const distinct = [...new Map(named.map((service) => [`${service.namespace}/${service.name}`, service])).values()];
    const services = fitting(withRemainingOf(distinct, all, sources, scene), affectedService, BYTES.services);

    this.#hub.metrics.dropped("incident_details", all.length - faults.length + distinct.length - services.length);
    const isFaultless = current.size === 0 && faults.every(({ end }) => end !== null);
    const isOver = isFaultless && now >= faultlessSince + LINGER_MS;
    if (isFaultless && !isOver) {
      this.#faultlessSince.set(id, faultlessSince);
      this.#wakeAt(faultlessSince + LINGER_MS);
    }
    // The evidence is collected once, because later changes replace it.
    const evidence = before ?? {
      revision: 0,
      onOwnServers: scene.sites.onOwnServers,
      changes: changesBefore(beganAt, services, sources),
      kept: keepDecisions(catalog, self.hubId, sampleQuestions(id, faults, services, sources), now),
    };
    const times = { beganAt, endedAt: isOver ? Math.max(faultlessSince, beganAt) : null };
    const noticeMs = CATCH_UP_MS + 2 * this.#windowMs;
    const returns = absence && (!before || isOver) ? returnNear(times, absence, noticeMs) : [];
    return {
      ...evidence,
      ...times,
      changes: fitting([...returns, ...evidence.changes], priorChange, BYTES.changes),
      faults,
      unlisted,
      services,
    };
  }

  /** Checks of clusters that fail together are up to an interval apart, and each is repeated. */
  get #windowMs(): DurationMs {
    return Math.max(LEAST_WINDOW_MS, 2 * this.#hub.config.registry.healthCheckIntervalMs);
  }

  #wakeAt(at: Millis): void {
    this.#dueAt = Math.min(this.#dueAt, at);
  }
}

function changingPartOf({ endedAt, faults, unlisted, services }: IncidentReport): string {
  return JSON.stringify([endedAt, faults, unlisted, services]);
}

/** A listed fault keeps its start and its first observations, because later ones may be of another hub. */
function join({ faults, positions, current }: Draft, { occurrence: _, notBefore: __, ...fault }: Found): void {
  const subject = subjectOf(fault);
  current.add(subject);
  const index = positions.get(subject) ?? faults.length;
  const known = faults[index];
  if (known) {
    const saysMore = fault.seen.length > known.seen.length || endpointsIn(fault) > endpointsIn(known);
    faults[index] = { ...known, ...sharedBy(known, fault), end: null, seen: saysMore ? fault.seen : known.seen };
  } else if (faults.length < MAX_DRAFTED || fault.kind !== "cluster") {
    positions.set(subject, index);
    faults.push(fault);
  }
}

/**
 * Returns the faults that fit into a report. If some do not, it keeps the cause, the worst harm, regions and quorums, which
 * decide what is announced. Lasting faults come next, and among them one of each cluster.
 */
function listedOf(faults: readonly Fault[]): Fault[] {
  const ordered = faults.toSorted(causesFirst);
  const [cause] = ordered;
  const lastingFirst = ordered.toSorted((a, b) => Number(a.end !== null) - Number(b.end !== null));
  const worst = [lastingFirst.find(hurtsVisitors), lastingFirst.find(isOutage)];
  const ofEachCluster = [...Map.groupBy(lastingFirst, (each) => each.clusterId ?? each.kind).values()].map(
    ([first]) => first,
  );
  const weightiest = new Set([
    cause,
    ...worst,
    ...ordered.filter(({ namespace }) => namespace === null),
    ...ofEachCluster.filter((each) => !each?.end),
    ...lastingFirst,
  ]);
  const shortened = weightiest
    .values()
    .filter((fault) => fault !== undefined)
    .map((fault) => ({
      ...fault,
      services:
        fault === cause
          ? fitting(fault.services, nameCodec, BYTES.namesOfCause)
          : fault.services.slice(0, MAX_SERVICES_NAMED),
    }));
  return fitting(shortened, faultCodec, BYTES.faults).sort(causesFirst);
}

/** Returns the longest start of the list that takes at most `bytes`, and reads no further. */
export function fitting<T>(items: Iterable<T>, codec: Codec<T>, bytes: number): T[] {
  const kept: T[] = [];
  let room = bytes;
  for (const item of items) {
    room -= encode(codec, item, NEWEST_VERSION).length;
    if (room < 0 || kept.push(item) === MAX_DRAFTED) break;
  }
  return kept;
}
