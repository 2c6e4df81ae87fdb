// Run with: node --test node.test.mjs
import assert from "node:assert/strict";
import { test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { startFederation } from "mpreg/testing";

test("an acknowledged write survives the loss of the region that accepted it", { timeout: 180_000 }, async (t) => {
  const federation = await startFederation();
  t.after(() => federation.stop());
  const headers = { authorization: `Bearer ${federation.token}`, "content-type": "application/json" };
  const rate = (edge, options) => fetch(`${edge}/api/state/config/rate`, { headers, signal: t.signal, ...options });

  const written = await rate(federation.regions["us-east"], { method: "PUT", body: "100" });
  assert.ok(written.ok, await written.text());

  await federation.killRegion("us-east");
  await assert.rejects(rate(federation.regions["us-east"]));

  // The other regions may have to elect a leader first.
  let read = await rate(federation.url);
  while (read.status >= 500) read = await sleep(200).then(() => rate(federation.url));
  assert.equal((await read.json()).value, 100);
});
