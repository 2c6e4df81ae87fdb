import { afterEach, expect, test, vi } from "vitest";
import { UnusablePath } from "../base/runtime/files.ts";
import { InvalidTopology } from "../local/topology.ts";
import { fail } from "./output.ts";
import { terminalWidth } from "./table.ts";

afterEach(() => {
  vi.restoreAllMocks();
  process.exitCode = undefined;
});

test("an error in a user's file is printed without a stack trace", () => {
  const said = vi.spyOn(process.stderr, "write").mockReturnValue(true);
  const error = { line: 3, column: 1, path: "hubs", value: "1", expected: "a list", message: "hubs is no list" };
  const thrown = new InvalidTopology("planet.yaml", [error]);
  fail(thrown, false);
  expect(thrown).toBeInstanceOf(UnusablePath);
  const text = said.mock.calls.map(([part]) => String(part)).join("");
  expect(text).toContain("hubs is no list");
  expect(text).not.toMatch(/^\s+at /m);
});

test("an internal error prints a stack trace only on request", () => {
  const said = vi.spyOn(process.stderr, "write").mockReturnValue(true);
  const text = (): string => said.mock.calls.map(([part]) => String(part)).join("");
  fail(new TypeError("x is undefined\x1b[2J"), false);
  expect(text()).toMatch(/^mpreg: TypeError: x is undefined\?\[2J\n.*MPREG_TRACE=1/);
  expect(text()).not.toMatch(/^\s+at /m);
  vi.stubEnv("MPREG_TRACE", "1");
  fail(new TypeError("once more"), false);
  vi.unstubAllEnvs();
  expect(text()).toMatch(/^\s+at /m);
});

test("a terminal that reports 0 columns does not narrow tables", () => {
  const { columns } = process.stdout;
  vi.stubEnv("COLUMNS", "");
  process.stdout.columns = 0;
  const width = terminalWidth();
  process.stdout.columns = columns;
  vi.unstubAllEnvs();
  expect(width).toBe(Number.POSITIVE_INFINITY);
});
