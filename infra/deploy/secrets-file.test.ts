import { expect, test } from "vitest";
import { parseSecrets } from "./secrets-file.ts";

test.each([
  ["A= ", ""],
  ["A=\t# later", ""],
  [" export A = b c== # it's new\r", "b c=="],
  ["A='b#$c\\n' # note", "b#$c\\n"],
  ['# A="\nA="b\nC=d"', "b\nC=d"],
])("%j is read as %j, and leaves the next line alone", (line, value) => {
  const { values, errors, warnings } = parseSecrets(`${line}\nB='next'`, {});
  expect(Object.fromEntries(values)).toEqual({ A: value, B: "next" });
  expect([...errors, ...warnings]).toEqual([]);
});

test.each(["hush#hush", "#hush", "'hush", '"hush', '"hush\\"hush"', "'hush'hush", '"hush\\rhush"'])(
  "the value %s is refused by its line, unless the environment replaces it",
  (value) => {
    const text = `Z='1\n2'\nA=${value}\nB="hush"\n`;
    const { errors } = parseSecrets(text, {});
    expect(errors).toEqual([expect.stringMatching(/^3: A /)]);
    expect(errors.join()).not.toContain("hush");
    expect(parseSecrets(`A=${value}\nB=hush\n`, { A: "set" }).errors).toEqual([]);
  },
);

test("a line that a shell may read differently, or that repeats a name, gets a warning", () => {
  const { values, warnings } = parseSecrets('A=b$c\nB="b\\nc"\nC=1\nC=2', {});
  expect(Object.fromEntries(values)).toEqual({ A: "b$c", B: "b\nc", C: "2" });
  expect(warnings.map((warning) => warning[0])).toEqual(["1", "2", "4"]);
});

test.each([
  ["A=1\nB: hush", "2: this line is not NAME=value"],
  ["A='hush\\'\n# the others'\n", "1: A has"],
])("%j is refused, because wrangler would upload another secret", (text, reason) => {
  expect(parseSecrets(text, {}).errors).toEqual([expect.stringContaining(reason)]);
});

test.each([
  ["A=1\n# old\u2028B=hush", {}],
  ["A=1\n# old\u2029B: hush", {}],
  ["A=1\nC='open\nB='hush'", { C: "set" }],
])("%j with the environment %j is refused, because wrangler would upload one more secret", (text, env) => {
  const { errors } = parseSecrets(text, env);
  expect(errors).toEqual([expect.stringMatching(/^2: wrangler would find another NAME=value/)]);
  expect(errors.join()).not.toContain("hush");
});
