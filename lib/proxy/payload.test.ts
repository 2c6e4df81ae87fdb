import { expect, test } from "vitest";
import { counted, isSpent, MOST_KEPT_BYTES, payloadOf } from "./payload.ts";

/** Node refuses to construct a GET with a body, but workerd can receive one. */
function read(method: string, text: string): Request {
  const body = new Blob([text]).stream();
  return { method, body, headers: new Headers({ "transfer-encoding": "chunked" }) } as unknown as Request;
}

test.each(["GET", "HEAD"])("a %s may have a chunked body without bytes, and no other", async (method) => {
  expect(await payloadOf(read(method, ""), 100)).toEqual({ kind: "none" });
  expect(await payloadOf(read(method, "a"), 100)).toBe("unexpected");
});

test.each([
  [MOST_KEPT_BYTES, false],
  [MOST_KEPT_BYTES + 1, true],
])("after %i bytes of a stream were sent, it is spent in spite of a rewind: %s", async (size, expected) => {
  const payload = counted(new Blob(["a".repeat(size)]).stream().getReader(), 1e6, Date.now, true);
  const sent = async (): Promise<number> => (await new Response(payload.stream as ReadableStream).text()).length;
  expect(await sent()).toBe(size);
  payload.rewind?.();
  expect(isSpent(payload)).toBe(expected);
  if (!expected) expect(await sent()).toBe(size);
});
