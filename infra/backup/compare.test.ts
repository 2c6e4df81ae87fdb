import { expect, test } from "vitest";
import { compare } from "./compare.ts";
import type { BackupDocument } from "./documents.ts";

async function* backup(keys: Readonly<Record<string, unknown>>): AsyncGenerator<BackupDocument> {
  const all = Object.entries(keys).map(([key, value]) => ({ key, value }));
  yield { groups: [{ group: "global", keys: all }] } as unknown as BackupDocument;
}

test("missing, different and surplus keys are reported", async () => {
  const { keys, differences } = await compare(backup({ a: 1, b: 2, c: 3 }), backup({ b: 2, c: 4, d: 5 }));
  expect(keys).toBe(3);
  expect(differences.map(({ key, what }) => `${key} ${what}`)).toEqual(["a missing", "c different", "d surplus"]);
});

test("an expired revocation does not count as missing", async () => {
  const revoked = (inMs: number) => ({ expires_at: new Date(Date.now() + inMs).toISOString() });
  const taken = { "mpreg/revoked/tokens/old": revoked(-1_000), "mpreg/revoked/tokens/new": revoked(60_000) };
  const { differences } = await compare(backup(taken), backup({}));
  expect(differences.map(({ key }) => key)).toEqual(["mpreg/revoked/tokens/new"]);
});
