/** The table of error codes, compared with the code that makes errors and acts on them. */
import { expect, test } from "vitest";
import { isTransient } from "../../client/retry.ts";
import { type DeclaredError, ERROR_CODES } from "../../hub-core/base/error-codes.ts";
import { SHED_CODES } from "../../hub-core/base/load/priorities.ts";
import { type Problem, refused } from "../../hub-core/base/problem.ts";
import { problemBody, retryAfter } from "../../lib/http/problem.ts";
import { isTest, sourceFiles } from "../conventions/source-files.ts";

const TABLE = "hub-core/base/error-codes.ts";
const DECLARED = Object.entries<DeclaredError>(ERROR_CODES);
const PROBLEMS = DECLARED.flatMap(([code, { status, retry }]) =>
  status.map((one) => ({ problem: { status: one, code, detail: "d" } as Problem, retry })),
);
const SOURCES = ["addons", "client", "durable-objects", "hub-core", "infra", "lib", "workers"]
  .flatMap(sourceFiles)
  .filter(({ path }) => !isTest(path) && path !== TABLE);

function codesWhere(holds: (one: (typeof PROBLEMS)[number]) => boolean): string[] {
  return PROBLEMS.filter(holds).map(({ problem }) => problem.code);
}

test("the compiler refuses an undeclared code, and a status that is not declared for the code", () => {
  // @ts-expect-error The code is not declared.
  refused(404, "thing_unknown", "");
  // @ts-expect-error The code has the status 404.
  refused(409, "key_unknown", "");
  // @ts-expect-error The code is not declared.
  problemBody({ status: 404, code: "thing_unknown", detail: "" });
  // @ts-expect-error The code has the status 404.
  problemBody({ status: 409, code: "key_unknown", detail: "" });
  expect(problemBody(refused(404, "key_unknown", "d").problem).type).toBe("urn:mpreg:problem:key_unknown");
});

/** A code after its status, as the field `code`, in a constant, or as an argument of a function that makes the error. */
const MADE = [
  /(?:\b[45]\d\d|USE_HTTP),\s+"(\w+)"/g,
  /\b(?:code|state): ("\w+"(?: \| "\w+")*)/g,
  /\bconst [A-Z_]+ = "(\w+)"|#fail\("(\w+)"/g,
];

test("every declared code is used", () => {
  const found = SOURCES.flatMap(({ text }) => MADE.flatMap((pattern) => [...text.matchAll(pattern)]));
  const made = new Set(found.flatMap(([, first, second]) => (first ?? second ?? "").match(/\w+/g) ?? []));
  expect(DECLARED.map(([code]) => code).filter((code) => !made.has(code))).toEqual([]);
});

test("a literal with a status and a code is declared, even if its type admits any code", () => {
  const literals = SOURCES.flatMap(({ text }) => [...text.matchAll(/\bstatus: ([45]\d\d),\s+code: "(\w+)"/g)]);
  const declared = PROBLEMS.map(({ problem }) => `${problem.status} ${problem.code}`);
  expect(literals.length).toBeGreaterThan(50);
  expect(literals.map(([, status, code]) => `${status} ${code}`).filter((one) => !declared.includes(one))).toEqual([]);
});

test("the codes are in alphabetical order, and their texts are sentences", () => {
  const codes = Object.keys(ERROR_CODES);
  expect(codes).toEqual(codes.toSorted());
  const texts = DECLARED.flatMap(([, { cause, remedy, api }]) => [cause, remedy, ...(api ? [api] : [])]);
  expect(texts.filter((text) => !/^[A-Z`].*\.$/.test(text))).toEqual([]);
});

test("only the command line loads the table's texts", () => {
  const loaders = SOURCES.filter(({ text }) => /^import (?!type )[^;]*\/error-codes\.ts";/m.test(text));
  expect(loaders.map(({ path }) => path).filter((path) => !path.startsWith("infra/"))).toEqual([]);
});

test("every status has a title", () => {
  const titles = PROBLEMS.map(({ problem }) => problemBody(problem).title);
  expect(titles.filter((title) => title === "Failed" || title === "Refused")).toEqual([]);
});

test("the client retries no error for which a retry is futile", () => {
  expect(codesWhere(({ problem, retry }) => isTransient(problem) && retry === "futile")).toEqual([]);
});

test("a retry is safe after an error that has Retry-After or that sheds load", () => {
  const invited = PROBLEMS.filter(
    ({ problem }) => "retry-after" in retryAfter(problem) || SHED_CODES.includes(problem.code),
  );
  expect(invited.length).toBeGreaterThan(5);
  expect(invited.filter(({ retry }) => retry !== "safe")).toEqual([]);
});
