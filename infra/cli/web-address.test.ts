import { expect, test } from "vitest";
import { edgeUrl } from "./web-address.ts";

test.each([
  [" http://127.0.0.1:8080\n", "http://127.0.0.1:8080"],
  ["127.0.0.1:8080", "http://127.0.0.1:8080"],
  ["localhost:8080/", "http://localhost:8080"],
  ["[::1]:8080", "http://[::1]:8080"],
  ["edge.example.com", "https://edge.example.com"],
  ["edge.example.com:8080", "http://edge.example.com:8080"],
  ["HTTP://LocalHost:8080//", "http://localhost:8080"],
  ["http://127.0.0.1:8080/docs", "http://127.0.0.1:8080"],
  ["http://127.0.0.1:8080/api/", "http://127.0.0.1:8080"],
  ["http://127.0.0.1:8080/api/route?service=checkout&from=Nairobi", "http://127.0.0.1:8080"],
  ["http://127.0.0.1:8080/console/#token=t", "http://127.0.0.1:8080"],
  ["https://gateway.example.com/mpreg/", "https://gateway.example.com/mpreg"],
  ["http://127.0.0.1:8080/hubs/hub-1", "http://127.0.0.1:8080/hubs/hub-1"],
])("%j is the edge %s", (text, url) => {
  expect(edgeUrl(text, "--url")).toBe(url);
});

test.each([
  ["", "--url is empty"],
  ["http://127.0.0.1:8080 --json", "a space"],
  ["“http://127.0.0.1:8080”", "has quotes around its value"],
  ["http://127.0.0.1:808O", "is not a valid address"],
  ["../edge", "is not a valid address"],
  ["edge", "is not a valid address"],
  ["🦄", "is not a valid address"],
  ["ftp://127.0.0.1", "begins with ftp://"],
  ["http://me:secret@127.0.0.1", "give a token with --token"],
])("%j is refused, and the message names the cause", (text, reason) => {
  expect(() => edgeUrl(text, "--url")).toThrow(reason);
});

test.each([
  "https://mpreg-us-east.example.workers.dev/console",
  "MPREG-us-east.Example.workers.dev",
  "https://a.example.workers.dev.",
])("the placeholder %s is refused", (text) => {
  expect(() => edgeUrl(text, "--url")).toThrow(/^--url .* is a placeholder/);
});
