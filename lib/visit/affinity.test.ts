import { expect, test } from "vitest";
import { HeaderCopy } from "../http/request-head.ts";
import { Affinity } from "./affinity.ts";
import type { Visit } from "./visit.ts";

test("a cookie that returns in quotes names its endpoint", async () => {
  const affinity = new Affinity("web", "key");
  const target = { cluster_id: "a", hub_id: "hub", url: "https://a.example" };
  const visit = { scheme: "https" } as Visit;
  const cookie = (await affinity.cookieFor(target, visit)).replace(/=([^;]+).*/, '="$1"');
  const value = affinity.valueIn({ ...visit, headers: new HeaderCopy(new Headers({ cookie })) });
  expect(await affinity.pinned(value ?? "", 1, () => [target])).toBe(target);
});
