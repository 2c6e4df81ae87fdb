import { beforeEach, expect, test, vi } from "vitest";
import { commandNamespace } from "../../project.ts";
import { testEdge } from "../edge.test-helper.ts";
import { runGuarded } from "../guarded.test-helper.ts";

vi.mock("../../project.ts", { spy: true });

const edge = testEdge();
const STORES: Readonly<Record<string, readonly string[]>> = {
  global: ["shop/flags/closed", "shop/jobs/item1", "shop/rate"],
  "region:eu": ["shop/local"],
  eventual: ["shop/hits"],
};

beforeEach(() => {
  vi.mocked(commandNamespace).mockResolvedValue(undefined);
  edge.says = ({ method, url }) => {
    const { pathname, searchParams: query } = new URL(url, "http://edge");
    if (method === "PUT") return [201, { key: pathname }];
    if (pathname === "/api/registry/status") return [200, { hubs: [{ region: "eu" }] }];
    if (pathname !== "/api/state") return [404, { status: 404, code: "key_unknown", detail: "absent" }];
    const names = STORES[query.get("consistency") === "eventual" ? "eventual" : (query.get("scope") ?? "global")] ?? [];
    const keys = names.filter((key) => key.startsWith(query.get("prefix") ?? "")).map((key) => ({ key }));
    return [200, { keys, next_cursor: null }];
  };
});

test.each([
  ["flags/open", "shop/flags/open"],
  ["Shop/flags/open", "shop/flags/open"],
  ["/shop/open", "shop/open"],
])("%s is written as typed in the folder of the namespace shop, and %s is suggested", async (key, meant) => {
  vi.mocked(commandNamespace).mockResolvedValue("shop");
  const hint = `cannot read it. Did you mean ${meant}?`;
  expect((await runGuarded(edge, "state", "put", key, "true")).messages).toContain(hint);
  expect(edge.asked.at(-1)?.url).toBe(`/api/state/${key}?consistency=strong`);
  for (const verb of ["get", "delete", "list"])
    expect((await runGuarded(edge, "state", verb, key)).messages).toContain(hint);
});

test.each([
  [["shop/Flags/Closed", "true"], "is a new key. Did you mean shop/flags/closed?"],
  [["shop/flags/closde", "true"], "Did you mean shop/flags/closed?"],
  [["shop/flag/closed", "true"], "Did you mean shop/flags/closed?"],
  [["shop.flags.closed", "true"], "Did you mean shop/flags/closed?"],
  [["flags/closed", "true"], "Did you mean shop/flags/closed?"],
  [["shop/flags/closed", "true", "--scope", "eu"], "Did you mean shop/flags/closed with --scope global?"],
  [["shop/flags/dark", "true", "--scope", "eu"], "state.flag reads only global keys"],
  [["shop/flags/dark", "whatever"], "holds a text, for which a boolean flag returns its fallback"],
  [["shop/visits", '{"type":"counter","op":"increment"}'], "An operation needs --consistency eventual"],
])("the new key %j is written, with a hint", async (args, hint) => {
  const written = await runGuarded(edge, "state", "put", ...args);
  expect(written).toMatchObject({ hasWritten: true, messages: expect.stringContaining(hint) });
});

test.each(["shop/jobs/item2", "shop/date", "shop/flags/sale"])("the new key %s gets no hint", async (key) => {
  vi.mocked(commandNamespace).mockResolvedValue("shop");
  expect((await runGuarded(edge, "state", "put", key, "true")).messages).toBe("");
});

test.each([
  [["get", "shop/local"], "Did you mean shop/local with --scope eu?"],
  [["get", "shop/hits", "--consistency", "linearizable"], "Did you mean shop/hits with --consistency eventual?"],
  [["delete", "shop/flags/close"], "Did you mean shop/flags/closed?"],
  [["delete", "shop/flags"], "takes one key, not a prefix. mpreg state list shop/flags lists"],
  [["delete", "shop/*"], "mpreg state list shop/ lists"],
])("state %j finds nothing, claims nothing, and gives a hint", async (args, hint) => {
  const { out, messages } = await runGuarded(edge, "state", ...args);
  expect({ out, messages }).toEqual({ out: "", messages: expect.stringContaining(hint) });
  expect(messages).toContain("404 key_unknown");
});

test("a write whose key and value are swapped names the right order", async () => {
  vi.mocked(commandNamespace).mockResolvedValue("shop");
  const { messages } = await runGuarded(edge, "state", "put", "true", "shop/flags/closed");
  expect(messages).toContain("The key comes before the value. Did you mean shop/flags/closed true?");
});
