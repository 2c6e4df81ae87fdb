import { expect, test } from "vitest";
import { readRawResponse } from "./raw-http.ts";

test("a redirect keeps its cookie, which tells it from a loop", async () => {
  const reader = new Blob(["HTTP/1.1 302 Found\r\nLocation: /\r\nSet-Cookie: a=1\r\n\r\n"]).stream().getReader();
  const { headers } = await readRawResponse(reader, "HEAD", new AbortController().signal, () => undefined);
  expect([headers.get("location"), headers.get("set-cookie")]).toEqual(["/", "a=1"]);
});
