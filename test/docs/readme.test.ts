import { expect, test } from "vitest";
import { parseSitesFile } from "../../hub-core/services/files/sites-file.ts";
import { readText } from "../conventions/source-files.ts";

test("the README's sites file needs no other file and causes no warning", () => {
  const [, example = ""] = /^```yaml\n([\s\S]*?)^```$/m.exec(readText("README.md")) ?? [];
  expect(parseSitesFile(example, {}, () => ({ ok: false, reason: "there is no other file" }))).toMatchObject({
    ok: true,
    value: { warnings: [], declaration: { sites: [{ hosts: ["shop.localhost"] }] } },
  });
});

test.each([
  ["js", "miniflareFederation(", "examples/testing/miniflare.test.mjs"],
  ["ts", "mpreg.fetch(", "examples/worker/src/index.ts"],
])("the README's %s block with %s quotes %s, which the test of the package runs", (language, call, file) => {
  const snippet = readText("README.md").split(`\`\`\`${language}\n`)[1]?.split("```")[0] ?? "";
  const linesOf = (text: string): string[] => text.match(/\S.*/g) ?? [];
  const quoted = linesOf(snippet);
  // The README omits the Worker's lock, which alone needs this import.
  const example = readText(file).replace(", waitUntil }", " }");
  expect(snippet).toContain(call);
  expect(linesOf(example).filter((line) => quoted.includes(line))).toEqual(quoted);
});
