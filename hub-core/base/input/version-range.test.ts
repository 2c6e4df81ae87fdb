import { expect, test } from "vitest";
import { versionSchema } from "./schemas.ts";
import { versionMatcher, versionRange } from "./version-range.ts";

const VERSIONS = [
  "0.0.0",
  "1.2.3-beta",
  "1.2.3-beta.2",
  "1.2.3",
  "1.3.0-rc.1",
  "1.3.0",
  "2.0.0-rc.1",
  "2.3.4",
  "3.0.0",
];
const RELEASES = VERSIONS.filter((version) => !version.includes("-"));

test.each([
  ["*", RELEASES],
  ["x", RELEASES],
  ["", RELEASES],
  ["||", RELEASES],
  [">=0.0.0", RELEASES],
  ["1 ||", RELEASES],
  ["1.x", ["1.2.3", "1.3.0"]],
  ["1.2 - 2.3", ["1.2.3", "1.3.0", "2.3.4"]],
  ["^1.2.3-beta", ["1.2.3-beta", "1.2.3-beta.2", "1.2.3", "1.3.0"]],
  [">=1.2.3-beta.1 <2", ["1.2.3-beta.2", "1.2.3", "1.3.0"]],
  ["<2.0.0", ["0.0.0", "1.2.3", "1.3.0"]],
  ["1.3.0-rc.1 || 3", ["1.3.0-rc.1", "3.0.0"]],
  ["> *", []],
])("%s accepts what npm accepts", (range, accepted) => {
  const matches = versionRange(range);
  expect(VERSIONS.filter((version) => matches?.(version))).toEqual(accepted);
});

test("a service without a version is accepted by ranges without a number", () => {
  const accepted = (range: string) => versionRange(range)?.(null);
  expect(["*", "x", "", "1 || *"].map(accepted)).toEqual([true, true, true, true]);
  expect(["1", ">=0.0.0", "<9"].map(accepted)).toEqual([false, false, false]);
});

test("versions may have fewer than three numbers, a v, and zeros in front", () => {
  const pairs = [
    ["^2", "2"],
    ["1.2", "v1.2"],
    ["2024.01.x", "2024.01.5"],
    ["2024.1.5", "2024.01.05"],
    ["1.2.0-rc.1", "1.2-rc.1+build7"],
    ["1.2.3-rc.01", "1.2.3-rc.01"],
    ["v01.2 || 4", "1.2.0"],
  ] as const;
  for (const [range, version] of pairs) expect(versionRange(range)?.(version), `${range} ${version}`).toBe(true);
});

test("ROUTE-7: a version that is a name matches only that name and *", () => {
  const names = ["a1b2c3d", "1e23456", "blue", "Blue", "1.2.3.4", "release_7"];
  for (const name of names) {
    expect(versionSchema.parse(name)).toBe(name);
    const asked = [...names, "*", "1", "1.2.3", ">=0"];
    expect(asked.filter((text) => versionMatcher(text)?.(name))).toEqual([name, "*"]);
  }
  for (const text of ["^blue", "a || 1", "(none)"]) {
    expect(versionMatcher(text)).toBeNull();
    expect(versionSchema.safeParse(text).success).toBe(false);
  }
});

test("ROUTE-7: a version with a build matches only that build, and a range matches every build", () => {
  const builds = ["1.2.3", "1.2.3+b5", "1.2.3+b6", "1.2.3+ab6", "1.2.4+b6"];
  const matching = (text: string) => builds.filter((version) => versionMatcher(text)?.(version));
  for (const text of ["1.2.3+b6", "v1.2.3+b6", "= 1.2.3+b6"]) expect(matching(text)).toEqual(["1.2.3+b6"]);
  expect(matching("1.2.3")).toEqual(builds.slice(0, -1));
  expect(matching("^1.2.3+b6")).toEqual(builds);
});
