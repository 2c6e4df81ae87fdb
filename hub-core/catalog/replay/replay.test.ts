import * as fc from "fast-check";
import { expect, test } from "vitest";
import { MirrorSource } from "../mirror/index.ts";
import { clusterView, hubView, MemoryCatalog } from "../routing/testing/memory-catalog.ts";
import { plainQuestion } from "../routing/testing/question.ts";
import { routerOver } from "../routing/testing/router.ts";
import { DecisionLog } from "./index.ts";

const PARIS = { latitude: 48.85, longitude: 2.35 };

function world() {
  const hub = hubView({ hubId: "h0", at: PARIS });
  const catalog = new MemoryCatalog(4_096).putHub(hub);
  const log = new DecisionLog(new MirrorSource("h0", catalog));
  const router = routerOver(catalog, hub);
  let made = 0;
  /** @returns the decision's id, and the answer as it left. */
  const decide = (): readonly [string, string] => {
    const decisionId = `d${made++}`;
    const question = { ...plainQuestion("api", PARIS), explain: true, decisionId };
    const at = 1_000 + made;
    const reply = router.route(question, at);
    log.mark();
    log.add([{ question, at, heardAt: at, version: catalog.version, synced: true }]);
    const body = reply.ok ? { ...reply.value, synced: true } : { ...reply.problem.extra, synced: true };
    return [decisionId, JSON.stringify(body)];
  };
  const replay = (id: string): string => {
    const reply = log.replay(id);
    return JSON.stringify(reply.ok ? reply.value : reply.problem.extra);
  };
  return { catalog, log, decide, replay };
}

test("ROUTE-54: a decision that is replayed gives the answer that it gave, byte for byte, whatever has changed since", async () => {
  const change = fc.record({ id: fc.nat(6), load: fc.nat(99), gone: fc.boolean() });
  await fc.assert(
    fc.property(fc.array(fc.array(change, { maxLength: 4 }), { maxLength: 12 }), (rounds) => {
      const { catalog, decide, replay } = world();
      const before = rounds.map((changes) => {
        for (const { id, load, gone } of changes) {
          if (gone) catalog.removeCluster(`c${id}`);
          else catalog.putCluster(clusterView(`c${id}`, { owner: "h0", at: PARIS, record: { load: load / 100 } }));
        }
        return decide();
      });
      for (const [id, answer] of before) expect(replay(id)).toBe(answer);
    }),
    { numRuns: 60 },
  );
});

test("ROUTE-55: retained decisions and catalog history are bounded", () => {
  const { catalog, log, decide, replay } = world();
  const [first] = decide();
  for (let i = 0; i < 5_000; i++) {
    catalog.putCluster(clusterView("c", { owner: "h0", at: PARIS, record: { load: (i % 100) / 100 } }));
    if (i === 3_000) decide();
    else log.mark();
  }
  const [last, answer] = decide();
  expect(replay(last)).toBe(answer);
  expect(log.get(first)).toMatchObject({ value: { replayable: false } });
  expect(log.replay(first)).toMatchObject({ problem: { status: 410, code: "compacted" } });
  for (let i = 0; i < 4_096; i++) decide();
  expect(log.size).toBe(4_096);
  expect(log.replay(first)).toMatchObject({ problem: { status: 404, code: "decision_unknown" } });
});

test("ROUTE-55: a hub that decides nothing more drops its history when the catalog has moved on", () => {
  const { catalog, log, decide, replay } = world();
  const metadata = { text: "x".repeat(2_000) };
  const [id, answer] = decide();
  for (let i = 0; i < 1_500; i++) {
    catalog.putCluster(clusterView(`c${i}`, { record: { metadata } })).removeCluster(`c${i - 1_000}`);
    log.review();
    if (i === 600) expect(replay(id)).toBe(answer);
  }
  expect(log.get(id)).toMatchObject({ value: { replayable: false } });
});
