import { expect, test, vi } from "vitest";
import type { GroupLog } from "../../../../client/answers.ts";
import { keepLog } from "./keep-log-steps.ts";

async function keepBesideSilentPeer(voting_replicas: number[], force: boolean) {
  const log = {
    ...{ hub_id: "a", replica: 1, lineage: 7, last_index: 3, is_current: true, voter_loss: "none", voting_replicas },
    peers: [{ hub_id: "b", has_left: false }],
  } as unknown as GroupLog;
  const describe = async (hub: string) => (hub === "a" ? log : Promise.reject(new Error("no answer")));
  const calls = { describe, repair: vi.fn(), contents: vi.fn(), pause: vi.fn() };
  await keepLog(calls, { hub: "a", isGlobal: false, force, save: vi.fn() });
  return calls.repair.mock.calls;
}

test("only a sole voter resumes without a silent peer, and only with --force", async () => {
  expect(await keepBesideSilentPeer([1], true)).toEqual([["a", { step: "resume", keep: 7 }]]);
  await expect(keepBesideSilentPeer([1], false)).rejects.toThrow("b does not show its log");
  await expect(keepBesideSilentPeer([1, 2], true)).rejects.toThrow("b does not show its log");
});

test("the replicas of other logs are named before anything changes", async () => {
  const logOf = (hub_id: string, lineage: number, peer: string) =>
    ({
      hub_id,
      lineage,
      last_index: 3,
      keys: 2,
      voter_loss: "none",
      voting_replicas: [],
      peers: [{ hub_id: peer }],
    }) as unknown as GroupLog;
  const describe = async (hub: string) => (hub === "a" ? logOf("a", 7, "b") : logOf("b", 8, "a"));
  const calls = { describe, repair: vi.fn(), contents: vi.fn(), pause: vi.fn() };
  const approve = (discarded: readonly GroupLog[]) => Promise.reject(discarded.map(({ hub_id }) => hub_id));
  await expect(keepLog(calls, { hub: "a", isGlobal: false, force: true, approve, save: vi.fn() })).rejects.toEqual([
    "b",
  ]);
  expect(calls.repair).not.toHaveBeenCalled();
});
