import { expect, test } from "vitest";
import { NEWEST_VERSION } from "../../hub-core/base/wire/versions.ts";
import { toStoredSlice } from "../../hub-core/catalog/mirror/index.ts";
import type { FeedAnswer } from "../../hub-core/services/store/feed.ts";
import { TestRegion } from "./region.test-helper.ts";
import { completed, isBehind } from "./snapshot.ts";

const answerWith = (sections: FeedAnswer["sections"]): FeedAnswer => ({ rules: [], sections }) as unknown as FeedAnswer;

test("a section that occurs twice keeps its items through later updates, so that the stored copy is complete", () => {
  const first = completed(answerWith([{ digest: "a", items: "AA==" }, { digest: "a" }]), null);
  const second = completed(answerWith([{ digest: "a" }, { digest: "a" }]), first);
  expect(second.sections[0]).toEqual({ digest: "a", items: "AA==" });
});

test("ROUTE-99: an isolate that began with an older stored copy takes the clusters of one that began with a newer one", () => {
  const region = new TestRegion();
  region.apply([], [{ name: "web" }]);
  const restoredWith = (url: string) => {
    region.put("a", url, ["web"]);
    const answer = region.answer({
      protocol_version: NEWEST_VERSION,
      rules_digest: null,
      digests: [],
      unreachable: [],
    });
    return toStoredSlice(completed(answer, null));
  };
  const older = restoredWith("https://old.example");
  const newer = restoredWith("https://new.example");
  const held = completed(newer, older).sections.map(({ items = "" }) => atob(items));
  expect(held.join()).toContain("new.example");
  expect(held.join()).not.toContain("old.example");
});

test("ROUTE-99: an answer with a lower revision and an earlier time is behind, until it shows that the hubs were rewound", () => {
  const snapshot = (revision: number, at: number, asked_at: number) => ({
    ...completed(answerWith([]), null),
    asked_at,
    progress: { is_current: true, log: { id: 1, revision }, at },
  });
  const held = snapshot(50, 9_000_000, 1_000_000);
  const after = (ms: number) => isBehind(snapshot(5, 5_000_000 + ms, 1_000_000 + ms), held);
  expect([after(1_000), after(250_000), after(260_000)]).toEqual([true, true, false]);
});
