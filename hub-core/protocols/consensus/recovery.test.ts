import { expect, test } from "vitest";
import type { HubId } from "../../base/types.ts";
import { briefly } from "../state/strong/operations.test-helper.ts";
import { GROUP } from "./consensus.test-helper.ts";
import { isSettled, settledGroup } from "./group.test-helper.ts";
import { recoveryOf } from "./recovery.ts";
import type { Stage } from "./stage.test-helper.ts";

/** Reads the disks of a group while none of its hubs runs. */
function recovery(stage: Stage, lost: readonly HubId[], elsewhere?: HubId) {
  stage.stop(...stage.players.keys());
  for (const id of lost) stage.loseDisk(id);
  const left = [...stage.players.values()].filter(({ id }) => !lost.includes(id));
  return recoveryOf(
    GROUP,
    left.map(({ id, replica, disk }) => ({ hubId: id, replica, log: disk.load() })),
    new Set([...stage.players.keys()].filter((id) => id !== elsewhere)),
  );
}

test.each([
  [["a", "b"], ["a"]],
  [["a", "b"], ["b"]],
  [
    ["a", "b", "c", "d"],
    ["b", "c"],
  ],
])("RAFT-65: with voters %j and lost disks %j, recovery keeps every committed write", (hubs, lost) => {
  const { stage } = settledGroup(hubs, { parent: "a" });
  for (let i = 0; i < 20; i++) stage.put("a", `k${i}`, i);
  // The last one may be on the way to some of them.
  stage.run(200);
  const last = stage.put("a", "last");
  stage.runUntil(() => stage.replies.has(last));
  const found = recovery(stage, lost);
  if (found.kind !== "safe") throw new Error(`it is ${found.kind}`);
  for (const write of found.writes) stage.player(found.survivor).disk.write(write);
  stage.start();
  stage.runUntil(() => isSettled(stage) && stage.votersNow.length === hubs.length, 60_000);
  expect(stage.votersNow).toEqual(hubs);
  for (const key of ["k0", "k19", "last"]) {
    const read = stage.read("a", key);
    stage.run(1_000);
    expect([key, briefly(stage.replies.get(read))]).toEqual([key, "200"]);
  }
});

test("RAFT-65: a group that still has a majority recovers by itself", () => {
  const { stage } = settledGroup(["a", "b", "c"]);
  expect(recovery(stage, ["b"])).toEqual({ kind: "none" });
});

test("RAFT-65: a group is not recovered while one of its hubs may be running", () => {
  const { stage } = settledGroup(["a", "b"]);
  expect(recovery(stage, ["b"], "b")).toEqual({ kind: "none" });
});

test("RAFT-65: recovery is reported as unsafe if committed entries may be lost", () => {
  const { stage } = settledGroup(["a", "b", "c"]);
  expect(recovery(stage, ["a", "b"])).toEqual({ kind: "unsafe", voters: 3, left: 1 });
});
