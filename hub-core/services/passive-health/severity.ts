/** Decides how badly the visitors of an endpoint are hurt. */

import { WAITING_MARKS_MS } from "../traffic/samples.ts";
import type { Diagnosis } from "./diagnosis.ts";
import { hangs, isLost, type Judged } from "./history.ts";

const FAILING = { leastBad: 8, leastShare: 0.9, leastLost: 0.25 };
/** Failures in a row. A suspect whose visitors try its peers gets few more, so a report must not wait for many. */
const IN_A_ROW = { toTryPeers: 5, toReport: 6 };
const NO_PAGE = { leastBad: 4, leastMs: 75_000 };

/** Whether the endpoint deserves an alert, although it keeps its visitors. */
export function isOutage(found: Diagnosis): boolean {
  return failsAll(found, IN_A_ROW.toReport) || losesMany(found) || showsNoPage(found);
}

/** Whether its latest requests were all lost, so that any request has a better chance elsewhere, even a write. */
export function losesAll({ run, bad }: Diagnosis): boolean {
  const kinds = new Set(bad.map(({ kind }) => kind));
  // One failing route does not make the others, which are only slow, lose their requests.
  const lost = bad.filter(isLost);
  if (2 * lost.length <= bad.length && kinds.size > 1 && new Set(lost.map(({ kind }) => kind)).size === 1) return false;
  const ended = run.filter((each) => isLost(each) || (each.result === "served" && kinds.has(each.kind)));
  return ended.length >= IN_A_ROW.toTryPeers && ended.slice(-IN_A_ROW.toTryPeers).every(isLost);
}

/** Whether nearly all requests of the affected kinds fail. Files that are still served do not help their visitors. */
export function failsAll({ run, bad }: Diagnosis, leastBad = IN_A_ROW.toTryPeers): boolean {
  const kinds = new Set(bad.map(({ kind }) => kind));
  const certain = bad.filter((each) => !each.mayBePoll || (hangs(each) && kinds.size >= FAILING.leastBad / 2));
  const affected = run.filter(({ kind }) => kinds.has(kind));
  // A page that arrives after a few seconds is a reason to prefer a peer, but no outage.
  const lost = bad.filter(({ result, ms }) => result !== "served" || ms >= WAITING_MARKS_MS[1]);
  return certain.length >= leastBad && lost.length >= FAILING.leastShare * affected.length;
}

/** Whether many requests hang or break off, which no status shows. Long polls differ in that they get a late response. */
function losesMany({ run, bad }: Diagnosis): boolean {
  const late = new Set(bad.filter(({ result }) => result === "served").map(({ kind }) => kind));
  const lost = bad.filter(
    (each) => each.result === "cut" || (hangs(each) && !each.mayBePoll && (each.isDocument || !late.has(each.kind))),
  );
  return lost.length >= Math.max(FAILING.leastBad, FAILING.leastLost * run.length);
}

/** A quiet site's samples are spread over hubs and endpoints, and may expire before any of them has six. */
function showsNoPage({ run, bad }: Diagnosis): boolean {
  const lost = bad.filter((each) => each.isDocument && hangs(each));
  if (lost.length < NO_PAGE.leastBad || run.some(({ isDocument, isBad }) => isDocument && !isBad)) return false;
  return (lost.at(-1) as Judged).at - (lost[0] as Judged).at >= NO_PAGE.leastMs;
}
