import { expect, test, vi } from "vitest";
import { type Asked, testEdge } from "../edge.test-helper.ts";

const edge = testEdge();
const lastWrite = (): Asked | undefined => edge.asked.findLast(({ method }) => method !== "GET");
const KEY = { key: "a/b", value: { n: 1 }, version: 3, revision: 9, group: "global", consistency: "linearizable" };

test.each(["a/b", "caf\u00e9 50%?#", "a/../b", "a//b/", "a/index", "$&/:key", "a%2Fb"])(
  "the key %s arrives unchanged",
  async (key) => {
    edge.says = () => [200, KEY];
    await edge.run("state", "get", key);
    expect(decodeURIComponent(edge.asked[0]?.url ?? "")).toBe(`/api/state/${key}`);
  },
);

test("`state put` sends its flags and prints the result", async () => {
  edge.says = () => [201, KEY];
  const args = ["--scope", "us-east", "--if-absent", "--lease", "L1", "--fence", "l/a@7", "--idempotency-key", "once"];
  const { out } = await edge.run("state", "put", "a/b", '{"n":1}', ...args);
  expect(out).toBe('created: a/b (version 3, revision 9, global, linearizable)\nvalue: {"n":1}\n');
  const asked = lastWrite();
  expect(asked).toMatchObject({ method: "PUT", body: { n: 1 } });
  expect(asked?.url).toBe("/api/state/a/b?consistency=strong&scope=region%3Aus-east&lease=L1&fence=l%2Fa%407");
  expect(asked?.headers).toMatchObject({ "if-none-match": "*", "idempotency-key": "once", authorization: "Bearer t" });
});

test("delete takes a version; get prints the value, or all side by side", async () => {
  edge.says = () => [200, KEY];
  await edge.run("state", "delete", "k", "--if-version", "3");
  expect(lastWrite()).toMatchObject({ method: "DELETE", headers: { "if-match": '"3"' } });
  const read = await edge.run("state", "get", "a/b");
  expect(read.out).toBe('a/b (version 3, revision 9, global, linearizable)\n{\n  "n": 1\n}\n');
  edge.says = () => [200, { key: "k", type: "mv", value: 1, siblings: [1, 2], version: "x", consistency: "eventual" }];
  const siblings = await edge.run("state", "get", "k", "--consistency", "eventual");
  expect(siblings.out).toBe("k (version x, mv, eventual, 2 concurrent values)\n1\n2\n");
});

test("list prints a table and how to get the next page", async () => {
  edge.says = () => [200, { keys: [KEY, { ...KEY, key: "c" }], next_cursor: "c" }];
  const { out } = await edge.run("state", "list", "a/", "--limit", "2", "--scope", "global");
  expect(edge.asked[0]?.url).toBe("/api/state?prefix=a%2F&scope=global&limit=2");
  expect(out).toMatch(/^KEY +SCOPE +TYPE +VERSION +VALUE\na\/b +global +strong +3 +\{"n":1\}\nc /);
  expect(out).toContain("and more: --scope global --cursor c");
  edge.says = () => [200, { hubs: [], keys: [], next_cursor: null }];
  expect((await edge.run("state", "list", "x")).out).toBe("no keys under x\n");
});

test.each([
  [["put", "k", "1", "--idempotency-key", "ключ"], "the character к (U+043A)"],
  [["put", "k"], "give a value"],
  [["put", "k", "1", "--if-absent", "--if-version", "1"], "exclude"],
  [["put", "k", "1", "--if-version", "0"], "--if-version 0"],
  [["put", "k", "{"], "is not valid JSON"],
  [["get", "conflicts"], "the report of concurrent writes"],
  [["get", ""], "must not be empty"],
  [["put", ".", "1"], ". cannot be a key"],
  [["get", ".."], ".. cannot be a key"],
  [["watch", "--since", "yesterday"], "--since yesterday"],
])("mpreg state %j is refused before anything is asked", async (args, reason) => {
  const { error } = await edge.run("state", ...args);
  expect({ code: error?.exitCode, message: error?.message }).toEqual({
    code: 2,
    message: expect.stringContaining(reason),
  });
  expect(edge.asked).toEqual([]);
});

test("an error is printed with its code, and an unknown outcome with retry advice", async () => {
  edge.says = () => [412, { status: 412, code: "version_mismatch", detail: "it has version 4" }];
  const mismatch = await edge.run("state", "put", "k", "1", "--yes");
  expect(mismatch.error).toMatchObject({ exitCode: 1, message: "412 version_mismatch: it has version 4" });
  edge.says = () => [504, { status: 504, code: "outcome_unknown", detail: "no answer", idempotency_key: "k-1" }];
  const unknown = await edge.run("state", "put", "k", "1", "--yes");
  expect(unknown.error?.message).toContain("--idempotency-key k-1");
});

const CHANGE = { type: "put", key: "k", value: { n: 1 }, version: 5, revision: 5 };

test("watch prints changes, resumes an ended stream, and stops when the history is compacted", async () => {
  const compacted = { status: 410, code: "compacted", detail: "too old" };
  edge.says = (_, response) => {
    response.writeHead(200, { "content-type": "text/event-stream" });
    if (edge.asked.length === 1)
      response.end(`: from 4\nid: 4\n\nid: 5\nevent: state\ndata: ${JSON.stringify(CHANGE)}\n\n`);
    else response.end(`event: problem\ndata: ${JSON.stringify(compacted)}\n\n`);
    return undefined;
  };
  const { out, error } = await edge.run("state", "watch", "k", "--since", "4");
  expect(out).toBe('5 put k {"n":1}\n');
  expect(error?.message).toBe("410 compacted: too old");
  expect(edge.asked.map(({ url, headers }) => [url, headers["last-event-id"]])).toEqual([
    ["/api/watch?kinds=state&prefix=k&since=4&status=1", undefined],
    ["/api/watch?kinds=state&prefix=k&since=5&status=1", "5"],
  ]);
});

test("a plain value replaces an eventual key; a scope is found in any letter case", async () => {
  edge.says = ({ url }) =>
    url === "/api/registry/status"
      ? [200, { hubs: [{ hub_id: "h", region: "eu-west" }] }]
      : [201, { ...KEY, keys: [], next_cursor: null }];
  await edge.run("state", "put", "color", "blue", "--consistency", "Eventual");
  expect(lastWrite()?.body).toEqual({ type: "lww", op: "set", value: "blue" });
  await edge.run("state", "put", "k", "1", "--scope", "EU_West", "--yes");
  expect(lastWrite()?.url).toContain("scope=region%3Aeu-west");
  await edge.run("state", "list", "--scope", "Global");
  expect(edge.asked.at(-1)?.url).toContain("scope=global");
});

test("digits are sent as they were typed, and printed as the edge answers them", async () => {
  const value = JSON.rawJSON("1234567890123456789");
  edge.says = () => [200, { ...KEY, value }];
  const put = await edge.run("state", "put", "owner/id", "1234567890123456789");
  expect(edge.asked.at(-1)?.text).toBe("1234567890123456789");
  expect(put.out).toContain("\nvalue: 1234567890123456789\n");
  expect((await edge.run("state", "get", "owner/id", "--json")).out).toContain('"value": 1234567890123456789');
  await edge.run("state", "put", "release/sha", "4e91234", "--yes");
  expect(edge.asked.at(-1)?.text).toBe('"4e91234"');
});

test("list shows every scope that answers, and names the one that does not", async () => {
  edge.says = ({ url }) => {
    if (url.includes("registry")) return [200, { hubs: [{ region: "eu" }, { region: "us" }] }];
    if (url.includes("region%3Aus")) return [503, { code: "no_quorum", detail: "2 votes are missing" }];
    return [200, { keys: [KEY], next_cursor: url.includes("eventual") ? "a $b" : null }];
  };
  const { out } = await edge.run("state", "list");
  expect(out).toMatch(/b +global .*\na\/b +eu .*\na\/b +eventual /);
  expect(out).toContain("and more: --consistency eventual --cursor 'a $b'\nus could not be read: 503 no_quorum");
  expect(JSON.parse((await edge.run("state", "list", "--json")).out)).toMatchObject({
    keys: [KEY],
    other_scopes: [{ scope: "region:eu" }, { scope: "eventual" }],
    unavailable: [{ scope: "region:us" }],
  });
});

test("list skips a region that has only the global hub, and a removed region", async () => {
  const hubs = [
    { region: "us", tier: "global", state: "alive" },
    { region: "eu", tier: "regional", state: "left" },
    { region: "ap", tier: "regional", state: "left" },
  ];
  edge.says = ({ url }) => {
    if (url.includes("registry")) return [200, { hubs }];
    const keys = url.includes("regions") ? [{ key: "mpreg/regions/ap", value: { state: "removed" } }] : [KEY];
    return [200, { keys, next_cursor: null }];
  };
  expect(JSON.parse((await edge.run("state", "list", "--json")).out)).toMatchObject({
    other_scopes: [{ scope: "region:eu" }, { scope: "eventual" }],
  });
});

const COUNTER = { key: "hits", type: "counter", value: 5, version: "x", consistency: "eventual" };

test("`state put` hides an eventual key only with --consistency strong", async () => {
  edge.says = ({ method }) => [200, method === "GET" ? COUNTER : KEY];
  expect((await edge.run("state", "put", "hits", "0")).error?.message).toContain("is an eventual key (counter)");
  expect(edge.asked.map(({ method }) => method)).toEqual(["GET"]);
  expect((await edge.run("state", "put", "hits", "0", "--consistency", "strong")).out).toContain("written");
});

test.each([
  [[], "key_unknown", true],
  [[], "no_quorum", false],
  [["--consistency", "strong"], "key_unknown", false],
  [["--scope", "us-east"], "key_unknown", false],
  [["--fence", "lock@7"], "key_unknown", false],
])("`state delete` with %j goes on to the eventual key after %s: %s", async (flags, code, isDeleted) => {
  const status = code === "key_unknown" ? 404 : 503;
  edge.says = ({ url }) => (url.includes("eventual") ? [200, COUNTER] : [status, { status, code, detail: "" }]);
  expect((await edge.run("state", "delete", "hits", ...flags)).out.includes("deleted")).toBe(isDeleted);
});

test.each([
  [404, "key_unknown", false],
  [503, "records_missing", true],
  [503, "hub_starting", true],
])("after %i %s for its lookup, `state put` is refused: %s", async (status, code, isRefused) => {
  const stderr = vi.spyOn(process.stderr, "write").mockReturnValue(true);
  edge.says = ({ method }) => (method === "GET" ? [status, { status, code, detail: "" }] : [201, KEY]);
  expect((await edge.run("state", "put", "hits", "0")).out.includes("created")).toBe(!isRefused);
  expect(stderr.mock.calls.join().includes(`could not be looked up (${status} ${code}`)).toBe(isRefused);
});
