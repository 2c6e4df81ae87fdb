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

test("clusters, eventual keys and ballots are compared, except for what ends by itself", async () => {
  const inDays = (days: number) => new Date(Date.now() + days * 86_400_000).toISOString();
  const ballot = (key: string, days: number) => ({ proposal_id: key, kind: "ballot", key, expires_at: inDays(days) });
  async function* of(keys: object[], proposals: object[], maintenance: object | null, hits: number) {
    const clusters = { entries: [{ registration: { cluster_id: "db" }, draining: false, maintenance }] };
    const eventual_keys = { entries: [{ key: "hits", content: [hits] }] };
    yield { groups: [{ group: "global", keys, proposals }], clusters, eventual_keys } as unknown as BackupDocument;
  }
  const differences = async (days: number) => {
    const taken = of([], [ballot("limit", days)], { ends_at: inDays(days) }, 1);
    const found = await compare(taken, of([{ key: "limit", value: 5 }], [], null, 2));
    return found.differences.map(({ group, key, what }) => `${group} ${key} ${what}`);
  };
  expect(await differences(-0.001)).toEqual(["eventual_keys hits different"]);
  expect(await differences(1)).toEqual([
    "global limit missing",
    "clusters db different",
    "eventual_keys hits different",
    "global limit surplus",
  ]);
});
