import { expect, test } from "vitest";
import {
  type AuditFilter,
  type AuditPage,
  entryOf,
  pageOf,
  placeIn,
} from "../../../../../hub-core/admin/audit/index.ts";
import { answered } from "../../../../../hub-core/base/problem.ts";
import type { HubId } from "../../../../../hub-core/base/types.ts";
import { edgeWorld } from "../../../dispatch/edge-world.test-helper.ts";
import type { AuditAnswer } from "./gather.ts";

const world = edgeWorld();
const START = Date.now() - 3_600_000;
const COPIED_FROM = new Date(START + 50).toISOString();
/** The times of each hub's changes after `START`. The hub that is asked first has only the latest of each. */
const CHANGES: Readonly<Record<HubId, readonly number[]>> = {
  "global-hub": [80, 40, 30, 20],
  "local-eu": [90, 45, 35, 10],
};

function listed(changes: readonly (readonly [HubId, number])[], { cursor, limit }: AuditFilter): AuditPage {
  const caller = { subject: "ada", role: "admin", tokenId: null, requestId: "" } as const;
  const entries = changes
    .map(([hub, number]) => [hub, { number, at: START + number, until: START + number }] as const)
    .filter(([, { at }]) => at < (placeIn(cursor ?? "")?.at ?? Infinity))
    .sort(([, a], [, b]) => b.at - a.at)
    .map(([hub, when]) =>
      entryOf(hub, { ...when, ...caller, action: "cluster.remove", target: `${when.number}`, count: 1, unsettled: 0 }),
    );
  return { ...pageOf(entries, limit), gaps: [], archives: [], ordinary_since: null };
}

function answerWithArchives(own: (page: AuditPage) => unknown = (page) => page): void {
  world.says = (hub, question) => {
    const filter = question as AuditFilter;
    if (filter.hub === hub)
      return answered(
        own(
          listed(
            (CHANGES[hub] ?? []).map((at) => [hub, at]),
            filter,
          ),
        ),
      );
    const archives = Object.keys(CHANGES);
    const copies = listed(
      archives.map((id) => [id, CHANGES[id]?.[0] ?? 0]),
      filter,
    );
    const gaps = archives.map((hub_id) => ({ hub_id, reason: "unreachable", before: COPIED_FROM, action: null }));
    return answered({ ...copies, gaps, archives });
  };
}

async function audit(query = ""): Promise<AuditAnswer> {
  return (await world.sendAndWait(`/admin/audit${query}`, { role: "admin" })).json();
}

const targetsOf = ({ entries }: AuditAnswer): number[] => entries.map(({ target }) => Number(target));

test.each([1, 3, 100])(
  "AUDIT-12: pages of %i entries list the archives of both regions once and in order",
  async (limit) => {
    answerWithArchives();
    const targets: number[] = [];
    for (let cursor: string | null = ""; cursor !== null;) {
      const page = await audit(`?limit=${limit}${cursor && `&cursor=${encodeURIComponent(cursor)}`}`);
      expect(page.reach.gaps).toEqual([]);
      targets.push(...targetsOf(page));
      cursor = page.next_cursor;
    }
    expect(targets).toEqual([90, 80, 45, 40, 35, 30, 20, 10]);
  },
);

test("AUDIT-12: a complete answer reaches back as far as was asked, or for the retention", async () => {
  answerWithArchives();
  const since = "2020-01-01T00:00:00.000Z";
  expect((await audit(`?since=${since}`)).reach).toEqual({
    administrative_since: since,
    ordinary_since: since,
    gaps: [],
  });
  const { reach } = await audit();
  expect(Math.round((Date.now() - Date.parse(reach.administrative_since)) / 86_400_000)).toBe(90);
});

test("AUDIT-12: the copy of an unreachable hub is listed, and the answer says where it ends", async () => {
  answerWithArchives();
  world.down.add("eu-west");
  const page = await audit();
  expect(targetsOf(page)).toEqual([90, 80, 40, 30, 20]);
  expect(page.reach).toMatchObject({
    administrative_since: COPIED_FROM,
    gaps: [{ hub_id: "local-eu", reason: "unreachable" }],
  });
});
