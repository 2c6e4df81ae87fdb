/** Completes a hub's page of the audit log with the archives of the other hubs, and states how far back it reaches. */
import pLimit from "p-limit";
import { type AuditFilter, type AuditPage, withPart } from "../../../../../hub-core/admin/audit/index.ts";
import { answered, type Reply } from "../../../../../hub-core/base/problem.ts";
import type { AuditReach } from "../../../../../hub-core/base/telemetry/audit-reach.ts";
import { isoTime } from "../../../../../hub-core/base/time/iso-time.ts";
import type { DurationMs, HubId } from "../../../../../hub-core/base/types.ts";
import { answeredBy, type HubContext, reading, sendHere, sendTo } from "../../../hub-client/index.ts";

/** The platform lets six calls wait for their headers. This also bounds the pages in memory. */
const AT_ONCE = 6;
const EACH_WITHIN_MS: DurationMs = 3_000;
/** No further hub is asked after this time, so that the answer arrives before an edge that forwarded it gives up. */
const LAST_ASKED_AFTER_MS: DurationMs = 6_000;

export interface AuditAnswer extends Pick<AuditPage, "entries" | "next_cursor"> {
  readonly reach: AuditReach;
}

/** A hub's page, or another edge's answer. */
type Received = AuditPage | AuditAnswer;

export async function gatherAudit(c: HubContext, filter: AuditFilter): Promise<Reply<AuditAnswer>> {
  const reply = answeredBy(c, await sendHere(c, { kind: "audit-list", ...filter }, {}));
  if (!reply.ok) return reply;
  let page = pageIn(reply.value);
  const deadline = Date.now() + LAST_ASKED_AFTER_MS;
  await pLimit(AT_ONCE).map(page.archives, async (hubId) => {
    const own = Date.now() < deadline ? await ownPart(c, hubId, filter) : null;
    if (own !== null) page = completed(page, hubId, pageIn(own), filter);
  });
  return answered(answerOf(page, filter, c.env.deployment.federation.settings.monitoring.auditRetentionMs));
}

/** A hub that is asked about itself needs no other archive, so the request spreads no further. */
async function ownPart(c: HubContext, hub: HubId, filter: AuditFilter): Promise<Received | null> {
  const query = new URL(c.req.url).searchParams;
  query.set("hub", hub);
  const instead = reading(c, `/admin/audit?${query}`);
  const { reply } = await sendTo(c, hub, { kind: "audit-list", ...filter, hub }, { instead, withinMs: EACH_WITHIN_MS });
  return reply.ok ? reply.value : null;
}

function pageIn(received: Received): AuditPage {
  if ("gaps" in received) return received;
  const { entries, next_cursor, reach } = received;
  return { entries, next_cursor, gaps: reach.gaps, ordinary_since: reach.ordinary_since, archives: [] };
}

function completed(page: AuditPage, hubId: HubId, own: AuditPage, { limit }: AuditFilter): AuditPage {
  const ordinary_since =
    [page.ordinary_since, own.ordinary_since]
      .filter((at) => at !== null)
      .sort()
      .at(-1) ?? null;
  return { ...withPart(page, { ...own, hubId }, limit), ordinary_since };
}

function answerOf(page: AuditPage, { since }: AuditFilter, retentionMs: DurationMs): AuditAnswer {
  const now = Date.now();
  const from = (...losses: readonly (string | null)[]): string =>
    isoTime(
      Math.max(since ?? now - retentionMs, ...losses.map((at) => Math.min(now, at === null ? 0 : Date.parse(at)))),
    );
  const gaps = page.gaps.toSorted((a, b) => a.hub_id.localeCompare(b.hub_id));
  return {
    entries: page.entries,
    next_cursor: page.next_cursor,
    reach: {
      administrative_since: from(...gaps.map(({ before }) => before)),
      ordinary_since: from(page.ordinary_since),
      gaps,
    },
  };
}
