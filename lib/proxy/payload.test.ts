import { expect, test } from "vitest";
import { payloadOf } from "./payload.ts";

/** Node refuses to construct a GET with a body, but workerd can receive one. */
function read(method: string, text: string): Request {
  const body = new Blob([text]).stream();
  return { method, body, headers: new Headers({ "transfer-encoding": "chunked" }) } as unknown as Request;
}

test.each(["GET", "HEAD"])("a %s may have a chunked body without bytes, and no other", async (method) => {
  expect(await payloadOf(read(method, ""), 100)).toEqual({ kind: "none" });
  expect(await payloadOf(read(method, "a"), 100)).toBe("unexpected");
});
