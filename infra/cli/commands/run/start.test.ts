import { expect, test } from "vitest";
import { notStarted, notUp } from "./start.ts";

test("a planet with groups that cannot write lists each with its reason, and gives advice", () => {
  const state = { name: "planet", url: "http://127.0.0.1:8080", without_quorum: { "eu-west": "1 of 2 votes" } };
  const text = notUp(state, "it's here");
  expect(text).toContain("eu-west: 1 of 2 votes");
  expect(text).toContain(`npx --no-install mpreg status --state-dir 'it'\\''s here'`);
  expect(text).not.toContain("is up");
});

test.each([
  [1, null, ["mpreg: the start was interrupted by SIGTERM"], "the start was interrupted by SIGTERM", 1],
  [2, null, ["mpreg: two", "lines"], "two\nlines", 2],
  [null, "SIGKILL", [], "its supervisor was ended by SIGKILL, see start.log", 1],
  [0, null, ["stopped"], "its supervisor exited with code 0, see start.log", 1],
] as const)(
  "a detached start that ends with %s or %s fails with a reason",
  (exitCode, signalCode, last, reason, code) => {
    const error = notStarted({ exitCode, signalCode }, ["  0.1 s  planet: 7 regions", ...last], "start.log");
    expect([error.message, error.exitCode]).toEqual([`the planet did not start: ${reason}`, code]);
  },
);
