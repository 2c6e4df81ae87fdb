/** Turns a revision of an incident into notifications. Each namespace gets sentences that name only its own things. */
import type { Report } from "../../base/wire/incident-records.ts";
import type { Announcement } from "../notifications/index.ts";
import { visibleTo } from "./answers.ts";
import { subjectOf } from "./faults.ts";
import type { Incident } from "./ledger.ts";
import { causeOf, impactOf, resolutionOf, severityOf, summaryOf } from "./wording.ts";

export function announcementsOf(incident: Incident, before: Report | null): Announcement[] {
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
    if (report.endedAt !== null) return [{ ...announcement, phase: "ended" }];
    const earlier = before && visibleTo({ ...incident, report: before }, mayRead)?.report;
    if (!earlier) return [{ ...announcement, phase: "opened" }];
    if (severity === "critical" && severityOf(earlier) !== severity) return [{ ...announcement, phase: "worsened" }];
    const isRegionNew = cause.kind === "region" && causeOf(earlier).kind !== "region";
    return isRegionNew ? [{ ...announcement, phase: "notice" }] : [];
  });
}
