import { expect, test } from "vitest";
import { answered } from "../../../../hub-core/base/problem.ts";
import { edgeWorld } from "../../dispatch/edge-world.test-helper.ts";

const world = edgeWorld();

async function put(body: string | Uint8Array) {
  world.says = () => answered({ key: "k" });
  const response = await world.send("/api/state/k", { method: "PUT", body: body as string });
  return (await response.json()) as { status?: number; code?: string; detail?: string };
}

const valueKept = () => (world.asked.at(-1)?.question as { value?: unknown } | undefined)?.value;

const utf16 = (text: string) => new Uint8Array(Uint16Array.from(text, (character) => character.charCodeAt(0)).buffer);

test.each([
  ["UTF-8 with a byte order mark", new TextEncoder().encode('\uFEFF{"a":"é"}')],
  ["UTF-16 with a byte order mark", utf16('\uFEFF{"a":"é"}\r\n')],
])("a body that was saved as %s is read", async (_, body) => {
  expect((await put(body)).code).toBeUndefined();
  expect(valueKept()).toEqual({ a: "é" });
});

test("a body in another encoding is refused with the cause", async () => {
  const latin1 = Uint8Array.from('{\n"city":"Köln"}', (character) => character.charCodeAt(0));
  expect(await put(latin1)).toMatchObject({
    status: 400,
    code: "invalid_json",
    detail: expect.stringContaining("not valid UTF-8"),
  });
  expect(world.asked).toEqual([]);
});

test.each([
  ['{\n  "a": 1,\n}', "(line 3 column 1)"],
  ["{“a”: 1}", "Expected property name"],
  ['{"a": “b”}', "Unexpected token '“'"],
  ['{"a":', "Unexpected end of JSON input"],
  ['{"a": {"b": 1}, "b": 2, "a": 3}', 'the name "a" is there twice in one object (line 1 column 25)'],
  ['{"a": 1, "\\u0061": 1}', 'the name "\\u0061" is there twice in one object'],
])("%s is refused with the reason", async (body, reason) => {
  expect(await put(body)).toMatchObject({ status: 400, code: "invalid_json", detail: expect.stringContaining(reason) });
  expect(world.asked).toEqual([]);
});

test("a refusal quotes no value of the body, which may be a secret", async () => {
  for (const before of ["", '"first": "a longer text than V8 quotes", '])
    expect((await put(`{${before}"a":"hush","b":x}`)).detail).toBe("the body is not JSON: Unexpected token 'x'");
});

test("the same name in different objects, and in strings, is no repetition", async () => {
  expect((await put('{ "a": {"a": "\\"a\\": {"}, "b": [{"a": 1}, {"a": 1}] }')).code).toBeUndefined();
  expect(valueKept()).toEqual({ a: { a: '"a": {' }, b: [{ a: 1 }, { a: 1 }] });
});
