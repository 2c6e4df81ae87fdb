import { expect, test } from "vitest";
import { readText } from "../conventions/source-files.ts";

test.each([
  ["js", "miniflareFederation(", "examples/testing/miniflare.test.mjs"],
  ["ts", "mpreg.fetch(", "examples/worker/src/index.ts"],
])("the README's %s block with %s quotes %s, which the test of the package runs", (language, call, file) => {
  const snippet = readText("README.md").split(`\`\`\`${language}\n`)[1]?.split("```")[0] ?? "";
  const linesOf = (text: string): string[] => text.match(/\S.*/g) ?? [];
  const quoted = linesOf(snippet);
  const example = readText(file);
  expect(snippet).toContain(call);
  expect(linesOf(example).filter((line) => quoted.includes(line))).toEqual(quoted);
});
