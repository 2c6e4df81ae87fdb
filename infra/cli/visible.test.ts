import { expect, test } from "vitest";
import { visibleJson, visibleLine, visibleText } from "./visible.ts";

const HOSTILE = "a\x1b[2Jb\x9b31mc\u202Ed\x7f";

test("control characters become question marks, and other text is unchanged", () => {
  expect(visibleLine(`${HOSTILE}\n`)).toBe("a?[2Jb?31mc?d??");
  expect(visibleText("one\r\ntwo\t")).toBe("one?\ntwo?");
  expect(visibleLine("Zürich 東京 👩‍🚀 Ω")).toBe("Zürich 東京 👩‍🚀 Ω");
});

test("JSON output escapes control characters without changing its value", () => {
  const value = { text: HOSTILE, more: ["\u2028", 1] };
  for (const json of [visibleJson(value), visibleJson(value, 2)]) {
    expect(JSON.parse(json)).toEqual(value);
    expect(visibleText(json)).toBe(json);
  }
});
