/** Every error status that the code uses needs a human-readable title. */
import { expect, test } from "vitest";
import { problemBody } from "../../workers/edge/filters/http/index.ts";
import { sourceFiles } from "../conventions/source-files.ts";

/** `refused(409, …)` in the core, `status: 409` at the edge. */
const STATUS = /(?:refused\(\s*|status: )([45]\d\d)\b/g;

test("every error status has a title", () => {
  const sources = ["addons", "hub-core", "lib", "workers"]
    .flatMap(sourceFiles)
    .filter(({ path }) => !path.endsWith(".test.ts"));
  const statuses = new Set(sources.flatMap(({ text }) => [...text.matchAll(STATUS)].map((match) => Number(match[1]))));
  expect(statuses).toContain(422);
  const titles = [...statuses].map((status) => problemBody({ status, code: "c", detail: "d" }).title);
  expect(
    titles.filter((title) => !/^[A-Z][a-z]+( [a-z]+)+$|^(Unauthenticated|Forbidden|Conflict|Gone)$/.test(title)),
  ).toEqual([]);
});
