import { expect, test } from "vitest";
import { TextResponse } from "./text-response.ts";

test.each<[string, (response: Response) => Promise<unknown>]>([
  ["text", (response) => response.text()],
  ["json", (response) => response.json()],
  ["a clone", (response) => response.clone().json()],
  ["the stream", (response) => new Response(response.body).text()],
])("reading %s has the same results as with an ordinary response", async (_, read) => {
  const observed = async (response: Response) => [
    [response.status, response.headers.get("etag"), await read(response), response.bodyUsed],
    await response.text().catch(String),
  ];
  const given = ['{"a":"é"}', { status: 201, headers: { etag: '"1"' } }] as const;
  expect(await observed(new TextResponse(...given))).toEqual(await observed(new Response(...given)));
});
