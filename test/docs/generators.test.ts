import { describe, expect, test } from "vitest";
import { readText } from "../conventions/source-files.ts";
import { GENERATORS } from "./generators.ts";

// Recording a missing example would start a federation, so api/examples.test.ts checks the examples instead.
describe.each(GENERATORS.filter(({ name }) => name !== "api-examples"))("$file", ({ name, file, update }) => {
  const text = readText(file);

  test(`is what npm run generate ${name} writes`, async () => {
    expect(text).toBe(await update(text));
  });

  test("is restored after an edit of its generated part", async () => {
    const generated = name === "sites" ? /(.*?)\| --- /s : /(.*)(\| --- |"title")/s;
    const edited = text.replace(generated, "$1edited");
    expect(edited).not.toBe(text);
    expect(await update(edited)).toBe(await update(text));
  });
});
