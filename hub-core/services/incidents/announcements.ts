/** Turns a revision of an incident into notifications. Each namespace gets sentences that name only its own things. */

import type { Announcement } from "../../base/machine/announcement.ts";
import { visibleTo } from "./answers.ts";
import { hurtsVisitors, isOutage, subjectOf } from "./faults.ts";
import { beganTogether } from "./grouping.ts";
import type { Incident } from "./ledger.ts";
import { lastClusterOf } from "./lost-clusters.ts";
import { type Fault, filtersIn, filtersNamedBy, type IncidentReport } from "./records.ts";
import { causeOf, impactOf, resolutionOf, severityOf, strandedOf, summaryOf } from "./wording.ts";

/** The degrees of harm to visitors. */
const HARM = { none: 0, errors: 1, outageOfFilter: 2, outage: 3 } as const;

export function announcementsOf(incident: Incident, before: IncidentReport | null): Announcement[] {
  const { id, report: whole } = incident;
  const named = [...whole.faults, ...whole.services].flatMap(({ namespace }) => namespace ?? []);
  // Null stands for all other namespaces, so it comes last.
  return [...new Set(named), null].flatMap((namespace): Announcement[] => {
    const mayRead = (other: string): boolean => other === namespace;
    const visible = visibleTo(incident, mayRead);
    if (!visible) return [];
    const { report, tally } = visible;
    const severity = severityOf(report);
    const cause = causeOf(report);
    const announcement = {
      id,
      namespace,
      subject: subjectOf(cause),
      severity,
      summary: resolutionOf(report) ?? summaryOf(report),
      impact: impactOf(report, tally),
      path: `/console/incidents?id=${id}`,
    };
    const earlier = before && visibleTo({ ...incident, report: before }, mayRead)?.report;
    // The hub that ended the incident may not have known of its harm.
    if (report.endedAt !== null)
      return [
        { ...announcement, phase: "ended", severity: earlier?.faults.some(hurtsVisitors) ? "critical" : severity },
      ];
    if (!earlier) return [{ ...announcement, phase: "opened" }];
    const update = updateOf(report, earlier);
    return update ? [{ ...announcement, ...update }] : [];
  });
}

/** Returns null unless the revision changes what the receivers have to do (INC-6). */
function updateOf(
  report: IncidentReport,
  earlier: IncidentReport,
): (Pick<Announcement, "phase"> & Partial<Announcement>) | null {
  const round = report.revision;
  const lasting = report.faults.filter(({ end }) => !end);
  const wasCritical = severityOf(earlier) === "critical";
  const hadOutage = earlier.faults.some(isOutage);
  // Errors come and go while visitors move away from a fault, so only the end of an outage is announced.
  if (hadOutage && wasCritical && severityOf(report) === "warning") {
    const summary = lasting.length > 0 && `No longer critical: ${summaryOf({ ...report, faults: lasting })}`;
    return summary ? { phase: "notice", round, summary } : null;
  }
  const announced = hadOutage && !wasCritical ? HARM.none : harmOf(earlier, earlier.faults);
  const harm = harmOf(report, lasting);
  if (harm > announced) {
    // The first harm has the same id on both sides of a partition.
    if (!earlier.faults.some(hurtsVisitors)) return { phase: "worsened" };
    // A report does not remember that no cluster could take over. The fixed round announces that only once.
    return { phase: "worsened", round: announced === HARM.none || lasting.some(isOutage) ? round : -harm };
  }
  if (hasFurtherOutage(report, earlier)) return { phase: "worsened", round };
  // The last message has named the clusters of other regions as the remedy.
  if (!wasCritical && becomesSeveral(report, earlier, ({ clusterId, region }) => clusterId && region))
    return { phase: harm > HARM.none ? "worsened" : "notice", round };
  // The first message about errors may come before their copy is known.
  const { kind, clusterId } = causeOf(earlier);
  if (kind === "errors" && clusterId === null && !hasLostEndpoint(earlier) && hasLostEndpoint(report))
    return { phase: "notice", round };
  return causeOf(report).kind === "region" && kind !== "region" ? { phase: "notice" } : null;
}

function hasLostEndpoint({ faults }: IncidentReport): boolean {
  return faults.some(({ kind }) => kind === "endpoint");
}

function harmOf(report: IncidentReport, faults: readonly Fault[]): number {
  const filters = [
    ...faults.filter(isOutage).map(filtersIn),
    ...strandedOf(report).map(({ remaining }) => filtersNamedBy(remaining[0])),
  ];
  if (filters.length > 0) return filters.some(({ length }) => length === 0) ? HARM.outage : HARM.outageOfFilter;
  return faults.some(hurtsVisitors) ? HARM.errors : HARM.none;
}

/** True if a further service is down, and the fault that was announced may not be the reason. */
function hasFurtherOutage(report: IncidentReport, earlier: IncidentReport): boolean {
  const known = earlier.faults.filter(({ kind }) => kind === "service");
  const isLater = (fault: Fault): boolean =>
    fault.kind === "service" && !fault.end && !known.some((each) => beganTogether(each, fault));
  // A full report may only have made room for the fault.
  if (known.length === 0 || earlier.unlisted > 0) return false;
  return (
    report.faults.some(isLater) ||
    becomesSeveral(report, earlier, (fault) => fault.kind === "service" && lastClusterOf(fault))
  );
}

/** True in the one revision in which the faults get a second value, so that further ones cause no message. */
function becomesSeveral(report: IncidentReport, earlier: IncidentReport, valueIn: (fault: Fault) => unknown): boolean {
  const count = ({ faults }: IncidentReport): number => new Set(faults.map(valueIn).filter(Boolean)).size;
  return count(earlier) === 1 && count(report) > 1;
}
