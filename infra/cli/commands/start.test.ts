import { expect, test } from "vitest";
import { notUp } from "./start.ts";

test("a planet with groups that cannot write lists each with its reason, and gives advice", () => {
  const state = { name: "planet", url: "http://127.0.0.1:8080", without_quorum: { "eu-west": "1 of 2 votes" } };
  const text = notUp(state, "it's here");
  expect(text).toContain("eu-west: 1 of 2 votes");
  expect(text).toContain(`npx --no-install mpreg status --state-dir 'it'\\''s here'`);
  expect(text).not.toContain("is up");
});
