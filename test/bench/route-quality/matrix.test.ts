import { expect, test } from "vitest";
import { generatedMatrix, type Matrix, msBetween, parseMatrix, withOutposts } from "./matrix.ts";
import { kmBetween } from "./places.ts";

const NAMES = ["UK South", "us-west-2", "São Paulo", "Nairobi", "NRT", "Sydney", "Oslo", "Madrid", "Lima", "Delhi"];

/** The round trip from the place i to the place j is 100 + 10i + j. */
function table(names = NAMES, separator = ",", cell = (i: number, j: number) => `${100 + 10 * i + j}`): string {
  const rows = names.map((name, i) => [name, ...names.map((_, j) => (i === j ? "" : cell(i, j)))]);
  return [["from", ...names], ...rows].map((row) => row.join(separator)).join("\n");
}

function between(matrix: Matrix, a: string, b: string): number {
  const names = matrix.places.map(({ name }) => name);
  return msBetween(matrix, names.indexOf(a), names.indexOf(b));
}

test("a pair's round trip is the mean of both directions, and names are regions, cities or airports", () => {
  const matrix = parseMatrix(table(), 1);
  expect(matrix.places.map(({ name }) => name)).toEqual(NAMES);
  expect(matrix.places.map(({ latitude }) => Math.round(latitude)).slice(0, 4)).toEqual([52, 46, -24, -1]);
  expect([between(matrix, "UK South", "São Paulo"), between(matrix, "São Paulo", "UK South")]).toEqual([111, 111]);
});

const pairs = NAMES.flatMap((from, i) => NAMES.map((to, j) => `${from},${to.toUpperCase()},${100 + 10 * i + j}`));

test.each([
  ["a byte order mark and CRLF", `\uFEFF${table().replaceAll("\n", "\r\n")}\r\n`],
  ["tabs", table(NAMES, "\t")],
  ["semicolons, decimal commas and units", table(NAMES, ";", (i, j) => `${100 + 10 * i + j},0 ms`)],
  ["a quoted name with a comma", table(NAMES.with(6, '"Oslo, Norway"'))],
  ["a list of pairs", pairs.join("\n")],
  ["a list of pairs with a heading", ["from,to,ms", ...pairs].join("\n")],
])("a file with %s has the same round trips", (_, text) => {
  expect(parseMatrix(text, 1).ms).toEqual(parseMatrix(table(), 1).ms);
});

test("one direction is enough, and a place with gaps or in the same city as another is left out", () => {
  const cell = (i: number, j: number): string => (i > j ? "" : j === 10 && i < 3 ? "n/a" : "50");
  const matrix = parseMatrix(table([...NAMES, "Cairo", "London"], ",", cell), 1);
  expect(matrix.places.map(({ name }) => name)).toEqual(NAMES);
  expect(between(matrix, "Delhi", "Oslo")).toBe(50);
});

test.each([
  [table([...NAMES, "Qqqq", "rack-7"]), 'unknown places: "Qqqq", "rack-7"'],
  [table(NAMES, ",", () => "fast"), 'the cell from UK South to us-west-2 is "fast"'],
  [table(NAMES.slice(1)), "it has 9 places"],
  ["", "it has 0 places"],
  ['<graphml><graph><node id="a"/></graph></graphml>', "no node has the keys Latitude and Longitude"],
])("an unusable file is refused with its reason (%#)", (text, reason) => {
  expect(() => parseMatrix(text, 1)).toThrow(reason);
});

test("in GraphML, packets follow the links, also through a node without coordinates", () => {
  // A ring of twelve nodes around the equator, which is open between the last and the first. The node 12 has no link.
  const nodes = Array.from(
    { length: 13 },
    (_, i) => `<node id="${i}"><data key="y">${i === 12 ? 40 : 0}</data><data key='x'>${30 * i - 180}</data></node>`,
  );
  const links = [...Array.from({ length: 10 }, (_, i) => [i, i + 1]), [10, "switch"], ["switch", 11]];
  const matrix = parseMatrix(
    `<graphml><key id="y" attr.name="Latitude"/><key attr.name="Longitude" id="x"/><graph>${nodes.join("\n")}
     <node id="switch"/>${links.map(([a, b]) => `<edge source="${a}" target="${b}"/>`).join("")}</graph></graphml>`,
    1,
  );
  expect(matrix.places).toHaveLength(12);
  // A link has 3,336 km as the crow flies.
  expect(between(matrix, "0", "1")).toBeCloseTo(44.6, 1);
  expect(between(matrix, "0", "11")).toBeCloseTo(1 + 11 * 43.566, 1);
});

test("a generated network depends on the seed, and no round trip is faster than light, also from an outpost", () => {
  const generated = generatedMatrix(12, 3);
  expect(generated).toEqual(generatedMatrix(12, 3));
  expect(generated).not.toEqual(generatedMatrix(12, 4));
  const matrix = withOutposts(generated, [{ name: "pole", latitude: 90, longitude: 0 }]);
  expect(matrix.ms.slice(0, 12).map((row) => row.slice(0, 12))).toEqual(generated.ms);
  for (const [from, a] of matrix.places.entries()) {
    for (const [to, b] of matrix.places.entries()) {
      expect(msBetween(matrix, from, to)).toBeGreaterThan(kmBetween(a, b) / 100);
      expect(msBetween(matrix, from, to)).toBeLessThan(Infinity);
    }
  }
});
