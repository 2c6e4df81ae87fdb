import { expect, test } from "vitest";
import { testEdge } from "../edge.test-helper.ts";
import { runGuarded } from "../guarded.test-helper.ts";

const edge = testEdge();
const LOCK = { value: 1, lease: "L1" };
const REGISTER = { value: false, type: "lww", consistency: "eventual" };
const EVENTUAL = ["--consistency", "eventual"];

function holds(present: object, key = "k"): void {
  edge.says = () => [200, { key, consistency: "stale", state: "committed", ...present }];
}

test.each<[object, string[], string]>([
  [{ value: false }, ["flase"], "k holds a boolean, and would hold a text, which an if counts as true"],
  [{ value: true }, [""], "which an if counts as false"],
  [{ value: true }, ["off"], "Only state.flag reads it as false"],
  [{ value: false }, ["True"], "To keep the type, write true."],
  [{ value: "off" }, ["open"], "k holds the text off, and would hold another text, which an if counts as true"],
  [{ value: "2.10" }, ["2.11"], "To store a text, add --as-text"],
  [{ value: 2.5 }, ["2.50"], "To store a number, add --as-json"],
  [{ value: { a: 1 } }, ["[1]", "--if-version", "3"], "k holds an object, and would hold a list"],
  [{ value: { a: 1, b: { c: 1, d: 1 } } }, ['{"b":{"c":2}}'], "k would lose a, b.d, because a write replaces"],
  [LOCK, ["2"], "k belongs to the lease L1, and would never expire"],
  [LOCK, ["2", "--lease", "L2", "--fence", "other@3"], "would move to another lease"],
  [REGISTER, ["5", ...EVENTUAL], "k holds a boolean, and would hold a number"],
  [{ ...REGISTER, type: "mv" }, ['{"type":"mv","op":"set","value":5}', ...EVENTUAL], "would hold a number"],
])("state put is guarded if it changes a key's type or lease, or drops fields: %j, %j", async (present, args, loss) => {
  holds(present);
  const refused = await runGuarded(edge, "state", "put", "k", ...args);
  expect(refused).toMatchObject({ hasWritten: false, messages: expect.stringContaining(loss) });
  expect((await runGuarded(edge, "state", "put", "k", ...args, "--yes")).hasWritten).toBe(true);
});

test.each<[object, string[]]>([
  [{ value: false }, ["true"]],
  [{ value: "on" }, ["Off"]],
  [{ value: "1" }, ["2", "--as-text"]],
  [{ value: null }, ["text"]],
  [{ value: { a: 1, list: [1, 2] } }, ['{"a":2,"b":2,"list":[]}']],
  [{ value: { a: 1 } }, ['{"b":2}', "--if-version", "3"]],
  [{ value: 1 }, ["12345678901234567890"]],
  [{ value: 1 }, ["2", "--lease", "L1"]],
  [LOCK, ["2", "--lease", "L1"]],
  [LOCK, ["2", "--fence", "k@3"]],
  [LOCK, ["text", "--if-absent"]],
  [{ ...REGISTER, value: [], type: "set" }, ['{"type":"set","op":"add","value":5}', ...EVENTUAL]],
  [REGISTER, ["5", "--consistency", "strong"]],
])("a harmless state put asks nothing: %j, %j", async (present, args) => {
  holds(present);
  expect(await runGuarded(edge, "state", "put", "k", ...args)).toMatchObject({ hasWritten: true, messages: "" });
});

test.each([
  [["shop/flags/closed", "flase"], false],
  [["shop/flags/closed", "Open"], false],
  [["shop/flags/closed", "open", "--as-text"], true],
  [["shop/flags/closed", "off"], true],
  [["shop/flags/banner", "Sale"], true],
  [["shop/door", "open"], true],
])("a new flag is guarded if its text seems false, but is not read as false: %j", async (args, hasWritten) => {
  edge.says = ({ method }) => (method === "GET" ? [404, { status: 404, code: "key_unknown" }] : [201, { key: "k" }]);
  expect(await runGuarded(edge, "state", "put", ...args)).toMatchObject({ hasWritten });
});

test.each<[string, object, string, string]>([
  ["k", { value: false }, "open", "k holds a boolean, and would hold a text"],
  ["k", LOCK, "2", "k belongs to the lease L1"],
  ["k", REGISTER, "true", "k is an eventual key (lww), which a strong key would hide"],
  [
    "mpreg/config",
    { value: { gossip: { fanout: 4, interval: 2 } } },
    '{"gossip":{"fanout":5}}',
    "lose gossip.interval,",
  ],
])("proposals create is guarded like a write: %s, %j", async (key, present, value, loss) => {
  holds(present, key);
  const refused = await runGuarded(edge, "proposals", "create", key, value);
  expect(refused).toMatchObject({ hasWritten: false, messages: expect.stringContaining(loss) });
});

test("state delete is guarded if the key is a held lock, unless its holder deletes it", async () => {
  holds(LOCK);
  const refused = await runGuarded(edge, "state", "delete", "k");
  expect(refused).toMatchObject({ hasWritten: false, messages: expect.stringContaining("its lease L1 has not ended") });
  expect(await runGuarded(edge, "state", "delete", "k", "--fence", "k@3")).toMatchObject({ hasWritten: true });
  holds({ value: 1, lease: null });
  expect(await runGuarded(edge, "state", "delete", "k")).toMatchObject({ hasWritten: true, messages: "" });
});

test("leases revoke is guarded if it deletes keys", async () => {
  const revoke = (keys: string[], ...flags: string[]) => {
    edge.says = () => [200, { lease_id: "L1", keys }];
    return runGuarded(edge, "leases", "revoke", "L1", "--scope", "global", ...flags);
  };
  const loss = expect.stringContaining("locks/a, jobs/b would be deleted");
  expect(await revoke(["locks/a", "jobs/b"])).toMatchObject({ hasWritten: false, messages: loss });
  expect(await revoke(["locks/a", "jobs/b"], "--yes")).toMatchObject({ hasWritten: true, messages: loss });
  expect(await revoke([])).toMatchObject({ hasWritten: true, messages: "" });
});
