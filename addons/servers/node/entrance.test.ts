import { expect, test } from "vitest";
import type { NodeFile } from "../../../hub-core/base/config/index.ts";
import { keepEntrance, publicAddresses } from "./entrance.ts";

const inDns = { clear_in_ms: null, stays: null };
const clear = { clear_in_ms: 0, stays: null };

test.each([
  ["at once without a record", [clear, clear], /^$/],
  ["at once if its hub has never answered", [null, null], /^$/],
  ["after the TTL", [inDns, inDns, null, { ...clear, clear_in_ms: 900 }, clear], /until the TTL has passed$/],
  ["at once if its record stays", [inDns, { ...inDns, stays: "it is the last" }], /it is the last$/],
  ["when its hub stays silent", [inDns, null, null, null, null, null], /does not answer$/],
])("a node stops %s", async (_, answers, logged) => {
  const stated: boolean[] = [];
  const lines: string[] = [];
  await keepEntrance({
    state: async (leaving) => answers[stated.push(leaving) - 1] ?? null,
    stop: AbortSignal.abort(),
    kill: new AbortController().signal,
    log: (_level, line) => lines.push(line),
    stepMs: 0,
  });
  expect(stated).toEqual(answers.map((_answer, i) => i > 0));
  expect(lines.join()).toMatch(logged);
});

test.each([
  ["https://10.0.0.1", null, [], []],
  ["https://10.0.0.1", null, ["192.0.2.1"], ["192.0.2.1"]],
  ["https://[2001:db8::1]:7440", {}, [], ["2001:db8::1"]],
  ["https://127.0.1.1", {}, [], []],
])("a node at %s with mesh %j and public_addresses %j offers %j for DNS", async (address, mesh, given, offered) => {
  const node = { hub: { address }, mesh, sites: { publicAddresses: given } } as unknown as NodeFile;
  expect(await publicAddresses(node)()).toEqual(offered);
});
