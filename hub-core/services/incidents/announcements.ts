/** Turns a revision of an incident into notifications. Each namespace gets sentences that name only its own things. */

import type { Announcement } from "../../base/machine/announcement.ts";
import { visibleTo } from "./answers.ts";
import { hurtsVisitors, sizeOf, subjectOf } from "./faults.ts";
import type { Incident } from "./ledger.ts";
import type { IncidentReport } from "./records.ts";
import { causeOf, impactOf, resolutionOf, severityOf, summaryOf } from "./wording.ts";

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
    // The first harm has the same id on both sides of a partition. Later changes are told apart by their revision.
    const again = { ...announcement, ...(earlier.faults.some(hurtsVisitors) && { round: report.revision }) };
    if (severity !== severityOf(earlier)) {
      if (severity === "critical") return [{ ...again, phase: "worsened" }];
      const faults = report.faults.filter(({ end }) => !end);
      const summary = faults.length > 0 && `No longer critical: ${summaryOf({ ...report, faults })}`;
      return summary ? [{ ...again, phase: "notice", summary }] : [];
    }
    const { kind } = causeOf(earlier);
    // The last message may name a cluster as the remaining one that has failed since.
    const hasGrown = report.faults.length > earlier.faults.length;
    const isOfClusters = cause.kind === "errors" || (cause.kind === "cluster" && kind === "cluster");
    if (hasGrown && isOfClusters && announcement.impact !== impactOf(earlier, tally))
      return [{ ...(cause.kind === "cluster" ? { ...announcement, round: report.revision } : again), phase: "notice" }];
    // Each endpoint that loses its visitors is named, also if it has joined the incident of another.
    if (cause.kind === "endpoint" && kind === "endpoint" && sizeOf(report.faults) > sizeOf(earlier.faults))
      return [{ ...announcement, round: report.revision, phase: "notice" }];
    const hasSpread = cause.kind !== kind && (cause.kind === "region" || kind === "endpoint");
    return hasSpread ? [{ ...announcement, phase: "notice" }] : [];
  });
}
