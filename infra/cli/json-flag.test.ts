import { expect, test } from "vitest";
import { asksForJson, withJsonAfterCommand } from "./json-flag.ts";

test.each([
  ["--json hubs", "hubs --json", true],
  ["state --json list --scope eu", "state list --json --scope eu", true],
  ["--json lock a -- ls", "lock a --json -- ls", true],
  ["lock a -- tool --json b", "lock a -- tool --json b", false],
  ["hubs", "hubs", false],
])("mpreg %s is read as mpreg %s", (typed, meant, isJson) => {
  const args = withJsonAfterCommand(typed.split(" "));
  expect([args.join(" "), asksForJson(args)]).toEqual([meant, isJson]);
});
