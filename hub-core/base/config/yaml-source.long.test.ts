import * as fc from "fast-check";
import { expect, test } from "vitest";
import { z } from "zod";
import type { ConfigError } from "./config-error.ts";
import { parseFederationFile } from "./federation-file.ts";
import { fileKind } from "./file-kind.ts";
import { parseNodeFile } from "./node-file.ts";
import { readYaml } from "./yaml-source.ts";
import { parseYaml } from "./yaml-syntax.ts";

function errorsOf(text: string): readonly ConfigError[] {
  const parsed = parseNodeFile(text, {});
  return parsed.ok ? [] : parsed.errors;
}

/** Fragments of YAML syntax, to be combined at random. */
const fragment = fc.oneof(
  fc.constantFrom(
    ..."node gossip hubs x : , - ? | > { } [ ] & * ! % @ ` # ' \" ~ << <<: &a *a &b *b !!set !!binary !!omap !!merge !!js/function .inf -.nan 0x1F $ {X} __proto__ constructor".split(
      " ",
    ),
    ...[
      "\n",
      "\n  ",
      "\n    ",
      " ",
      "\t",
      ": ",
      "- ",
      "---\n",
      "...\n",
      "%YAML 1.1\n---\n",
      "? ",
      "\u0024{X}",
      "\u0000",
      "\ufeff",
      "\ud800",
    ],
    ...["<<: *a\n", "a: &a {b: c}\n", "<<: [*a, 1]\n", "{? {a: *a} : b}", "!!timestamp 2001-01-01", "!!binary =*="],
  ),
  fc.string({ maxLength: 6 }),
);
const text = fc.array(fragment, { maxLength: 40 }).map((parts) => parts.join(""));

test("CONFIG-19: any text gives a value or errors with a place, and never an exception", async () => {
  await fc.assert(
    fc.property(text, (written) => {
      fileKind(written);
      for (const parse of [parseNodeFile, parseFederationFile]) {
        const parsed = parse(written, { X: "1" });
        if (parsed.ok) continue;
        expect(parsed.errors.length).toBeGreaterThan(0);
        for (const error of parsed.errors) {
          expect(error.line).toBeGreaterThan(0);
          expect(error.column).toBeGreaterThan(0);
        }
      }
    }),
    { numRuns: 1_000 },
  );
});

test("CONFIG-19: a key that is no text is unknown, whatever is in it", () => {
  for (const written of ["{!!merge", "? {!!merge x: 1}\n: b\n", "[a, b]: c\n"])
    expect(errorsOf(written).length).toBeGreaterThan(0);
});

test.each([
  ["no anchor", "node: &a { id: x }\ngossip: *b\n", 2, 9, "the alias *b: no anchor &b is defined before it"],
  ["an anchor that comes later", "gossip: *a\nnode: &a { id: x }\n", 1, 9, "no anchor &a is defined before it"],
  ["its own collection", "node: &a { id: x, gossip: *a }\n", 1, 27, "it refers to a node that contains it"],
])("CONFIG-19: an alias with %s is an error where it stands", (_, written, line, column, said) => {
  const errors = errorsOf(written);
  expect(errors).toHaveLength(1);
  expect(errors[0]).toMatchObject({ line, column, expected: "valid YAML", message: expect.stringContaining(said) });
});

test("CONFIG-19: exponential alias expansion is refused", () => {
  const tens = (of: string): string => `[${Array.from({ length: 10 }, () => of).join(",")}]`;
  const bomb = `a: &a ${tens("x")}\nb: &b ${tens("*a")}\nc: &c ${tens("*b")}\nd: &d ${tens("*c")}\ne: &e ${tens("*d")}\nnode: ${tens("*e")}\n`;
  expect(errorsOf(bomb)[0]?.message).toContain("including those that aliases repeat");
});

test.each([
  ["a mapping", "gossip: ", "{a: "],
  ["a list", "gossip: ", "["],
  ["lists on one line", "", "- "],
])("CONFIG-19: excessive nesting is refused: %s", (_, before, opening) => {
  for (const depth of [40, 5_000]) {
    const [error] = errorsOf(before + opening.repeat(depth));
    expect(error?.line).toBe(1);
  }
  expect(errorsOf(`gossip: ${"[".repeat(40)}${"]".repeat(40)}`)[0]?.message).toContain("nested too deep");
});

test("CONFIG-19: a mapping that is merged from something else is an error", () => {
  expect(errorsOf("%YAML 1.1\n---\nnode: { <<: 1 }\n")[0]?.message).toContain("<< takes a mapping");
});

test.each([".inf", "-.inf", ".nan"])("CONFIG-2: %s is quoted in an error that expects a finite number", (written) => {
  const [error] = errorsOf(
    `node: { id: a, region: r, hub_tier: global, coordinates: { latitude: ${written}, longitude: 0 } }\n`,
  );
  expect(error?.message).toBe(`node.coordinates.latitude is ${written}, expected a finite number`);
});

test.each(["", "\n\n", "# nothing yet\n", "---\n"])("CONFIG-2: an empty file (%j) is called empty", (written) => {
  expect(errorsOf(written)[0]?.message).toContain("the file is empty, expected a mapping of node");
});

test("CONFIG-5: a file of secrets that is given by mistake is not quoted", () => {
  const errors = errorsOf("JWT_SECRET_KEY=hush\nMPREG_PEER_KEY=hush\n");
  expect(errors[0]?.message).toContain("the file is a text, expected a mapping");
  expect(JSON.stringify(errors)).not.toContain("hush");
});

test("CONFIG-20: a file of the other kind is one error that says what it is", () => {
  const node = "gossip: { fanout: 3 }\nnode: { id: a }\n";
  expect(parseFederationFile(node, {})).toMatchObject({
    ok: false,
    errors: [
      { line: 2, column: 1, message: expect.stringContaining("this is a node file, expected a federation file") },
    ],
  });
  const federation = "federation: { name: x }\nregions: []\n";
  expect(parseNodeFile(federation, {})).toMatchObject({
    ok: false,
    errors: [{ line: 1, message: expect.stringContaining("this is a federation file, expected a node file") }],
  });
  expect([fileKind(`{ ${node.replaceAll("\n", ",")} }`), fileKind(federation), fileKind("")]).toEqual([
    "node",
    "federation",
    "node",
  ]);
});

test.each([
  ["a non-breaking space", "node:\n  id: a\n  region:\u00A0r\n", 3, 3, "the invisible character U+00A0"],
  ["a tab", "node:\n  id: a\n\tregion: r\n", 3, 1, "Tabs are not allowed as indentation"],
  ["a variable in braces", "node: { id: $" + "{ID:-a} }\n", 1, 14, "needs quotes around it"],
  ["a duplicate key", "node: { id: a }\nnode: { id: b }\n", 2, 1, "this key appears twice"],
  ["a second document", "node: { id: a }\n---\nnode: { id: b }\n", 3, 1, "a second document begins after ---"],
])("CONFIG-17: %s is named as the cause, with its place", (_, written, line, column, said) => {
  expect(errorsOf(written)).toMatchObject([{ line, column, message: expect.stringContaining(said) }]);
});

test.each([
  ["a Markdown fence", "```yaml\nnode: { id: a }\n```\n", 1],
  ["a typographic quote", "node: { id: “a, b”, region: “r: s” }\n", 1],
])("CONFIG-17: %s is refused with its line", (_, written, line) => {
  expect(errorsOf(written)[0]).toMatchObject({ line, expected: "valid YAML" });
});

test("a document between separators, in JSON, with tabs or with Windows line ends is read", () => {
  const node = { id: "a", region: "r", hub_tier: "global", coordinates: { latitude: 1, longitude: 2 } };
  const json = JSON.stringify({ node }, null, "\t");
  for (const text of [
    json,
    `---\n${json}\n---\n`,
    `%YAML 1.2\n---\n${json}\n...\n`,
    json.replaceAll("\n", "\r\n"),
    `#\r${json}\r`,
  ])
    expect(errorsOf(text), text).toEqual([]);
});

const repeated = (times: number, part: (i: number) => string): string =>
  Array.from({ length: times }, (_, i) => part(i)).join("");

test.each([
  ["flow lists", "[".repeat(1_000_000), "nested too deep"],
  ["block lists", "- ".repeat(500_000), "nested too deep"],
  ["values", `x: [${"[],".repeat(301_000)}]`, "more than 300000 keys and values"],
  ["documents", "---\n".repeat(200_000), "more than 100 documents"],
  ["stray brackets", `x: 1\n${"]".repeat(900_000)}`, "Unexpected flow-seq-end"],
])("CONFIG-19: a megabyte of %s is refused before it is parsed", (_, written, said) => {
  const { document, errors } = parseYaml(written);
  expect(errors[0]?.reason).toContain(said);
  expect(errors.length).toBeLessThan(60);
  expect(document.range?.[2] ?? 0).toBeLessThan(20_000);
});

test("CONFIG-19: only the first syntax errors are kept", () => {
  expect(parseYaml(`[${",".repeat(5_000)}]`).errors).toHaveLength(50);
});

test("CONFIG-19: the library does not compare the keys of a mapping with each other", () => {
  // Its search for duplicates takes quadratic time.
  for (const written of ["a: 1\na: 2\n", "!!omap [a: 1, a: 2]"]) expect(parseYaml(written).errors).toEqual([]);
  expect(errorsOf(`node: { ${repeated(2_000, (i) => `k${i}: 1, `)}\n  k7: 1 }`)).toMatchObject([
    { line: 2, column: 3, message: expect.stringContaining("this key appears twice") },
  ]);
});

test.each([
  ["a long text", `a: &a ${"x".repeat(100_000)}\nb: [${"*a,".repeat(200)}]`, "more than 16777216 characters"],
  ["a long key", `? ${"k".repeat(100_000)}\n: [${"1,".repeat(200)}]`, "more than 16777216 characters"],
  ["merges", `e: &e {}\na: &a [${"*e,".repeat(600)}]\nb: [${"{<<: *a},".repeat(600)}]`, "more than 300000 values"],
  ["merged values", `a: &a {k: [${"1,".repeat(600)}]}\nb: [${"{<<: *a},".repeat(600)}]`, "more than 300000 values"],
  ["a variable", `a: ${"\u0024{LONG}".repeat(9_000)}`, "more than 1048576 characters with its variables"],
])("CONFIG-19: a small file that repeats %s too often is refused", (_, written, said) => {
  const { errors, unusable } = readYaml(written, { LONG: "x".repeat(100_000) }, z.unknown());
  expect([...errors, ...unusable.map(({ error }) => error)]).toMatchObject([
    { message: expect.stringContaining(said) },
  ]);
});

test("CONFIG-33: a long chain of merges is read", () => {
  const chain = repeated(5_000, (i) => `&a${i + 1} {<<: *a${i}},`);
  expect(readYaml(`? [&a0 {k: 1}, ${chain}]\n: 1\nx: *a5000`, {}, z.unknown()).value).toMatchObject({ x: { k: 1 } });
});
