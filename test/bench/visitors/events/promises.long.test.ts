/** Holds the main promises to visitors, with one seed each. `npm run bench -- visitors` has all events and more seeds. */
import { beforeAll, expect, test } from "vitest";
import { measured } from "../../bill/rows.ts";
import { missedAims } from "./aims.ts";
import type { Result } from "./figures.ts";
import { EVENTS, type EventName, type SettingName } from "./list.ts";
import released from "./released.json" with { type: "json" };

const CASES: readonly [string, EventName, SettingName, seed: number][] = [
  ["a copy that answers 500 loses the visitors of quiet isolates", "answers-500", "quiet", 1],
  ["a slow copy loses the visitors of quiet isolates", "slow", "quiet", 2],
  ["a copy whose pages hang loses the visitors of a site", "pages-hang", "site", 3],
  ["a copy that keeps freezing loses the visitors of a busy isolate", "freezes", "busy", 1],
  ["few reads wait for a silent copy", "hangs", "quiet", 2],
  ["visitors get their pages while all checks fail", "checks-fail", "quiet", 3],
  ["the only copy serves again within 3 s of its restart", "only-restarts", "quiet", 1],
  ["a repaired copy has its visitors back within a minute", "repaired", "quiet", 2],
  ["long polls move no visitors, and cause no calls to hubs", "long-polls", "quiet", 3],
  ["a page that fails at every copy moves nobody", "bad-page", "quiet", 1],
  ["one visitor's errors move nobody", "bad-visitor", "quiet", 2],
  ["an anonymous caller's errors move nobody", "anonymous", "quiet", 3],
  ["clients that turn to a slow tool keep their copy, also beside an equally near one", "slow-tool-twins", "quiet", 1],
  ["a route that turns slow everywhere moves nobody", "slow-route", "busy", 1],
  ["a slow link at a single worker is opened once", "link-one-worker", "quiet", 1],
  ["an export of 90 s runs once", "export-90", "busy", 2],
  ["a write that fails at every copy moves nobody", "write-route-500", "quiet", 1],
  ["a copy that answers 500 loses the visitors of a jurisdiction", "jurisdiction-500", "quiet", 1],
  ["a copy with a full disk loses a site's large uploads", "full-disk", "site", 3],
  ["twelve near copies that answer 500 lose their visitors", "near-12", "quiet", 1],
  ["a copy with 30 services loses its visitors, and sends one alert", "services-30", "quiet", 1],
  ["retries add little load while all copies answer 503", "all-503", "site", 3],
];

/** All runs share one process, so the usual limit of one hook is too short on a slow machine. */
const TIMEOUT_PER_RUN_MS = 60_000;

let results: Result[];

beforeAll(async () => {
  const runs = CASES.map(([, event, setting, seed]) => ({ event, setting, seed, seconds: EVENTS[event].seconds }));
  results = await measured<Result>("visitors/events/simulated.ts", runs, () => undefined, 1);
}, CASES.length * TIMEOUT_PER_RUN_MS);

test.each(CASES.map(([title], at) => [title, at] as const))("%s", (_, at) => {
  expect(missedAims([results[at] as Result], released)).toEqual([]);
});
