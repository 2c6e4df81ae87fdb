import { expect, test } from "vitest";
import type { FeedAnswer } from "../../hub-core/services/store/feed.ts";
import { completed } from "./snapshot.ts";

const answerWith = (sections: FeedAnswer["sections"]): FeedAnswer => ({ rules: [], sections }) as unknown as FeedAnswer;

test("a section that occurs twice keeps its items through later updates, so that the stored copy is complete", () => {
  const first = completed(answerWith([{ digest: "a", items: "AA==" }, { digest: "a" }]), null);
  const second = completed(answerWith([{ digest: "a" }, { digest: "a" }]), first);
  expect(second.sections[0]).toEqual({ digest: "a", items: "AA==" });
});
