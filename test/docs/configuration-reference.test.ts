import { expect, test } from "vitest";
import { readText } from "../conventions/source-files.ts";
import { FILE_DEFAULTS } from "./configuration-defaults.ts";
import { FILE_KEYS, SHARED_KEYS } from "./configuration-reference.ts";

const page = readText("docs/reference/CONFIGURATION.md");
const KEYS = [...SHARED_KEYS, ...Object.values(FILE_KEYS).flat()];

test("only keys that exist have a default", () => {
  const names = KEYS.map(({ name }) => name);
  expect(Object.keys(FILE_DEFAULTS).filter((name) => !names.includes(name))).toEqual([]);
});

test("this folder repeats no default of hub-core/base/config/sections.ts", () => {
  expect(SHARED_KEYS.filter(({ name }) => name in FILE_DEFAULTS).map(({ name }) => name)).toEqual([]);
});

test("defaults are shown for each profile, in the units of the file", () => {
  expect(page).toMatch(/`membership.probe_interval` .* 0.5s with `responsive`, 8.5s with `economy`, otherwise 2s \|/);
  expect(page).toMatch(/`proxy.max_request_size` .* 5GiB \|/);
});

test("the reference offers no retired key", () => {
  expect(page).not.toContain("protect_visits");
});

test("a registered service has the weight 1 by default, and a demo cluster's has 100", () => {
  expect(page).toMatch(/^\| `services\[\].weight` .* 1 \|$/m);
  expect(page).toMatch(/^\| `clusters\[\].services\[\].weight` .* 100 \|$/m);
});

test("no description states a default value, which could differ from the code's", () => {
  const statesValue = (text: string): boolean =>
    /defaults? (is|to|of) `?(\d|true|false)|\d\S*( \w+)? by default/i.test(text);
  expect(KEYS.map(({ meaning = "" }) => meaning).filter(statesValue)).toEqual([]);
  for (const sample of ["The default is 100.", "Defaults to `true`.", "It is 15 s by default."])
    expect(statesValue(sample), sample).toBe(true);
});
