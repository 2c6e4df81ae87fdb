import { expect, test } from "vitest";
import { changeableName, parseSetting, selected, settingsOf, withSetting } from "./settings.ts";

test("settings have the names and units of the file", () => {
  const effective = { gossip: { interval_ms: 500, mode: "tree" }, limits: { max_clusters: 9 } };
  const all = settingsOf({ hub_id: "h", effective, agreed: { limits: { max_clusters: 9 } } });
  expect(selected(all, "Gossip")).toMatchObject([
    { name: "gossip.interval", value: 0.5, unit: "s", source: "file", changeable: true },
    { name: "gossip.mode", changeable: false },
  ]);
  expect(selected(all, "limits.max-clusters")).toMatchObject([{ source: "agreed" }]);
});

test("a change is checked before it is proposed", () => {
  expect(parseSetting(changeableName("Registry.Ramp-Up"), "2m")).toBe(120);
  expect(() => changeableName("gossip.fanuot")).toThrow("did you mean gossip.fanout?");
  expect(() => changeableName("proxy.edge_freshness")).toThrow("in your federation file");
  expect(() => parseSetting("gossip.fanout", "21")).toThrow("<=20");
  expect(() => parseSetting("gossip.interval", "5000s")).toThrow("These limits are in seconds");
  expect(() => parseSetting("routing.splits", '{"a":[{"share":1}]}')).toThrow("routing.splits.a.0: a version or tags");
});

test("a change keeps all other settings", () => {
  const agreed = { gossip: { fanout: 4 }, limits: { max_clusters: 9 } };
  expect(withSetting(agreed, "gossip.interval", 2)).toEqual({ ...agreed, gossip: { fanout: 4, interval: 2 } });
  expect(withSetting(agreed, "gossip.fanout", undefined)).toStrictEqual({ limits: agreed.limits });
});

test("the splits that config get prints can be given to config set", () => {
  const splits = { a: [{ version: "2", tags: [], share: 0.1 }], b: [{ version: null, tags: ["x"], share: 1 }] };
  const [shown] = settingsOf({ hub_id: "h", effective: { routing: { splits } }, agreed: {} });
  expect(parseSetting("routing.splits", JSON.stringify(shown?.value))).toEqual({
    a: [{ version: "2", share: 0.1 }],
    b: [{ tags: ["x"], share: 1 }],
  });
});
