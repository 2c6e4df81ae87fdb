import { expect, test } from "vitest";
import { projectFiles, readText } from "./source-files.ts";

test("every property is awaited, because its test would otherwise pass before the property has failed", () => {
  const calls = projectFiles("**/*.ts").flatMap((path) =>
    [...readText(path).matchAll(/(await )?fc\.assert\(/g)].map(([, awaited]) => ({ path, awaited })),
  );
  expect(calls.length).toBeGreaterThan(100);
  expect(calls.filter(({ awaited }) => !awaited)).toEqual([]);
});
