import { expect, test } from "vitest";
import { testEdge } from "../edge.test-helper.ts";
import { runGuarded } from "../guarded.test-helper.ts";

const edge = testEdge();
const record = (last: number) => ({ type: "A", value: `192.0.2.${last}` });

test.each([
  ["pause", "changing", 1, "shop.example would keep A 192.0.2.1, whose server is out of service"],
  ["pause", "in_sync", 2, ""],
  ["resume", "paused", 9, "shop.example would lose A 192.0.2.9, because the hubs publish A 192.0.2.2"],
  ["resume", "paused", 1, ""],
])(
  "dns pause and resume are guarded if they keep a dead record or undo an edit: %s, %s, %i",
  async (verb, state, last, loss) => {
    const addresses = [
      { ...record(1), state: "down" },
      { ...record(2), state: "up" },
    ];
    const hosts = [
      { namespace: "default", host: "shop.example", state, wanted: [record(2)], published: [record(last)], addresses },
    ];
    edge.says = () => [200, { hosts }];
    const { hasWritten, messages } = await runGuarded(edge, "dns", verb);
    expect([hasWritten, messages.split("\n")[0]]).toEqual([loss === "", loss && `warning: ${loss}`]);
    expect((await runGuarded(edge, "dns", verb, "blog.example")).hasWritten).toBe(true);
  },
);
