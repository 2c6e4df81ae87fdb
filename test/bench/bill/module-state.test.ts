import { runInThisContext } from "node:vm";
import { expect, test } from "vitest";
import { enter, type ModuleState, withOwnVariables } from "./module-state.ts";

test("each isolate has its own variables and containers, and shares constants", () => {
  const source = "let calls = 0;\nconst own = [];\nconst ALL = [];\nreturn () => [++calls, own.push(0), ALL.push(0)];";
  const call = runInThisContext(`(() => {\n${withOwnVariables(source)}})()`);
  const first: ModuleState = [];
  const second: ModuleState = [];
  const results = [first, second, first].map((state) => {
    enter(state);
    return call().join();
  });
  expect(results).toEqual(["1,1,1", "1,1,2", "2,2,3"]);
});
