/** The state machine of incidents. Every hub raises alarms, counts requests and answers. One hub also records. */
import type { RegistryConfig } from "../../base/config/hub-config.ts";
import type { Context, Notice } from "../../base/machine/outbox.ts";
import { answered, type Reply } from "../../base/problem.ts";
import type { DurationMs, GroupId, HubId, HubIdentity, Millis } from "../../base/types.ts";
import { isGone, type RecordBody, recordKeys } from "../../base/wire/catalog.ts";
import type { ErrorAlarm, QuorumAlarm } from "../../base/wire/incident-records.ts";
import { INCIDENTS_SINCE } from "../../base/wire/versions.ts";
import { describeKept, replayKept } from "../../catalog/replay/index.ts";
import { bySeniority } from "../../catalog/view/seniority.ts";
import type { Announcement } from "../notifications/index.ts";
import { announcementsOf } from "./announcements.ts";
import { answerIncidents, type IncidentRequest } from "./answers.ts";
import { type Counted, ErrorRates } from "./error-rates.ts";
import { type Sources, servingIn } from "./evidence.ts";
import { isTroubled } from "./faults.ts";
import { Ledger, type LedgerStore } from "./ledger.ts";
import { Recorder, type Revision } from "./recorder.ts";
import { Tallies } from "./tallies.ts";
import { summaryOf } from "./wording.ts";

export interface IncidentsOptions {
  readonly self: HubIdentity;
  readonly startedAt: Millis;
  readonly config: Pick<RegistryConfig, "healthCheckIntervalMs">;
  readonly store: LedgerStore;
  readonly sources: Sources;
  isSynced(now: Millis): boolean;
  /** Returns the voters of each of this hub's groups. */
  groups(now: Millis): readonly Voters[];
  announce(announcement: Announcement, ctx: Context): void;
}

interface Voters {
  readonly group: GroupId;
  readonly term: number;
  readonly voters: readonly HubId[];
  readonly required_votes: number;
}

/** A review reads the whole catalog, so a burst of records causes only one. */
const REVIEW_EVERY_MS: DurationMs = 200;
const LEAST_WINDOW_MS: DurationMs = 10_000;
const SYNC_POLL_MS: DurationMs = 1_000;

export class Incidents {
  readonly #o: IncidentsOptions;
  readonly #ledger: Ledger;
  readonly #errors: ErrorRates;
  readonly #tallies: Tallies;
  readonly #recorder: Recorder;
  /** The incidents that were open at the last review. */
  #open: readonly string[] = [];
  #decisions: unknown;
  #isStale = true;
  #nextReviewAt: Millis = 0;

  constructor(options: IncidentsOptions) {
    this.#o = options;
    const { self, store, sources, config } = options;
    this.#ledger = new Ledger(self.hubId, store);
    this.#errors = new ErrorRates(sources.catalog, () => servingIn(sources));
    this.#tallies = new Tallies(sources.catalog, this.#ledger);
    // Checks of clusters that fail together are up to an interval apart, and each is repeated.
    const windowMs = (): DurationMs => Math.max(LEAST_WINDOW_MS, 2 * config.healthCheckIntervalMs);
    this.#recorder = new Recorder({ ledger: this.#ledger, sources, windowMs });
  }

  /** Call after the registry has restored this hub's records. */
  start(now: Millis): void {
    this.#errors.restore(this.#ledger.alarms.get(this.#o.self.hubId)?.errors ?? [], now);
  }

  /** Receives every change of a record of incidents or alarms. */
  changed(origin: HubId, key: string, body: RecordBody | null): void {
    this.#ledger.changed(origin, key, body);
    this.#isStale ||= origin !== this.#o.self.hubId;
  }

  noticed(notice: Notice): void {
    this.#isStale ||= this.#mayChangeFaults(notice);
  }

  /** A change of an active cluster can begin or end an outage without any new record. */
  decided(decisions: ReadonlyMap<string, unknown>): void {
    this.#isStale ||= decisions !== this.#decisions && this.#ledger.hasOpen;
    this.#decisions = decisions;
  }

  counted(rows: readonly Counted[], now: Millis): void {
    if (this.#errors.count(rows, now)) this.#isStale = true;
    this.#tallies.count(rows, now);
  }

  request(request: IncidentRequest): Reply {
    return answerIncidents(this.#ledger, request);
  }

  /** Returns null unless an incident keeps this decision. */
  decision({ kind, decisionId }: { kind: "decision-get" | "decision-replay"; decisionId: string }): Reply | null {
    const kept = this.#ledger.get(decisionId.split("-", 1)[0] as string)?.report.kept;
    const question = kept?.decisions.find((decision) => decision.decisionId === decisionId)?.question;
    if (!kept || question === undefined) return null;
    return kind === "decision-get" ? answered(describeKept(kept, question)) : replayKept(kept, question);
  }

  nextDeadline(): Millis {
    const due = Math.min(this.#errors.nextDeadline(), this.#tallies.nextDeadline(), this.#recorder.nextDeadline());
    return Math.max(this.#nextReviewAt, this.#isStale ? 0 : due);
  }

  tick(ctx: Context): void {
    const { self, startedAt, sources, isSynced } = this.#o;
    const { now } = ctx;
    // An incomplete catalog would end incidents that go on.
    this.#isStale = !isSynced(now);
    this.#nextReviewAt = now + (this.#isStale ? SYNC_POLL_MS : REVIEW_EVERY_MS);
    if (this.#isStale) return;
    const isSettled = (alarm: ErrorAlarm): boolean => this.#ledger.isSettled(alarm, now);
    this.#errors.withdraw(isSettled);
    this.#publishAlarms(ctx);
    const { catalog } = sources;
    const recorders = bySeniority(catalog.hubs(), INCIDENTS_SINCE);
    const isRecorder = recorders[0]?.hubId === self.hubId;
    if (!isRecorder) this.#recorder.rest();
    const scene = {
      self,
      startedAt,
      now,
      catalog,
      serving: servingIn(sources),
      alarms: this.#ledger.alarms,
      isSettled,
    };
    const revisions = isRecorder ? this.#recorder.review(scene, ctx) : [];
    this.#tallies.review(ctx);
    for (const revision of revisions) this.#announce(revision, ctx);
    this.#copyEnded(recorders, ctx);
  }

  #mayChangeFaults(notice: Notice): boolean {
    if (notice.kind !== "rumor-applied")
      return notice.kind === "member-changed" || notice.kind === "coordinator-changed";
    const { body } = notice.rumor;
    if (body.kind === "hub-state" || (body.kind === "hub" && notice.from !== null)) return true;
    if (body.kind === "cluster" && isTroubled(body)) return true;
    const isAboutCluster = body.kind === "cluster" || body.kind === "tombstone" || body.kind === "withdrawn";
    return isAboutCluster && (this.#ledger.hasOpen || this.#errors.isRaised);
  }

  #publishAlarms(ctx: Context): void {
    const alarms = { errors: this.#errors.review(ctx.now), quorums: this.#lostQuorums(ctx.now) };
    const { errors = [], quorums = [] } = this.#ledger.alarms.get(this.#o.self.hubId) ?? {};
    if (JSON.stringify(alarms) !== JSON.stringify({ errors, quorums }))
      this.#o.store.publish(recordKeys.alarms, { kind: "alarms", ...alarms }, ctx);
  }

  /** Only voters raise this alarm, which limits the number of records in a large group. */
  #lostQuorums(now: Millis): QuorumAlarm[] {
    const { self, sources, groups } = this.#o;
    return groups(now).flatMap(({ group, term, voters, required_votes: need }) => {
      const missing = voters.filter((hubId) => isGone(sources.catalog.hub(hubId)?.state ?? "failed"));
      const have = voters.length - missing.length;
      return have < need && voters.includes(self.hubId) ? [{ group, term, have, need, missing }] : [];
    });
  }

  #announce({ id, before }: Revision, ctx: Context): void {
    const incident = this.#ledger.get(id);
    if (!incident) return;
    const fields = { incident_id: id, summary: summaryOf(incident.report) };
    if (before === null) ctx.log("info", "incident_opened", fields);
    else if (incident.report.endedAt !== null) ctx.log("info", "incident_ended", fields);
    for (const announcement of announcementsOf(incident, before)) this.#o.announce(announcement, ctx);
  }

  /**
   * A hub of a second region stores the final report, so that it survives the loss of the recorder. An earlier recorder
   * replaces its open report, which would otherwise return when the final one is evicted.
   */
  #copyEnded(recorders: readonly HubIdentity[], ctx: Context): void {
    const { self, sources } = this.#o;
    const ledger = this.#ledger;
    for (const { id, report, recorder } of ledger.all()) {
      const own = ledger.own(id)?.report;
      if (report.endedAt === null || (own ? own.endedAt !== null : !this.#open.includes(id))) continue;
      const deputy = recorders.find(({ region }) => region !== sources.catalog.hub(recorder)?.region);
      // The lower revision leaves the incident with the hub that ended it.
      if (own || deputy?.hubId === self.hubId)
        ledger.write(id, { report: { ...report, revision: report.revision - 1 } }, ctx);
    }
    this.#open = ledger.open().map(({ id }) => id);
  }
}
