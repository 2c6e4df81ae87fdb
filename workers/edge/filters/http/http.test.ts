import { expect, test } from "vitest";
import type { CodeOf } from "../../../../hub-core/base/error-codes.ts";
import { problemBody } from "../../../../lib/http/problem.ts";
import { requestIdOf } from "../../../../lib/http/request-id.ts";
import { methodsAt } from "./errors.ts";

test("a problem has the members of RFC 9457 and the stable code, which what it carries beside cannot overwrite", () => {
  const body = problemBody({
    status: 507,
    code: "capacity_exhausted",
    detail: "full",
    extra: { limit: 100, code: "x", status: 1 },
  });
  expect(body).toEqual({
    type: "urn:mpreg:problem:capacity_exhausted",
    title: "Insufficient storage",
    status: 507,
    detail: "full",
    code: "capacity_exhausted",
    limit: 100,
  });
});

test("every bad input problem has `errors`, which the caller can override", () => {
  const errorsOf = (code: CodeOf<400>, extra?: object) =>
    problemBody({ status: 400, code, detail: "d", ...(extra && { extra: { ...extra } }) }).errors;
  expect(errorsOf("invalid_json")).toEqual([{ path: "body", message: "d" }]);
  expect(errorsOf("cursor_invalid")).toEqual([{ path: "query.cursor", message: "d" }]);
  expect(errorsOf("invalid_request", { errors: [{ path: "region", message: "m" }] })).toEqual([
    { path: "region", message: "m" },
  ]);
  expect(problemBody({ status: 404, code: "key_unknown", detail: "d" })).not.toHaveProperty("errors");
});

test("a path known under other methods says which", () => {
  const routes = [
    { method: "GET", path: "/api/clusters/:id" },
    { method: "DELETE", path: "/api/clusters/:id" },
    { method: "ALL", path: "/*" },
  ];
  expect(methodsAt(routes, "/api/clusters/c1")).toEqual(["DELETE", "GET", "HEAD"]);
  expect(methodsAt(routes, "/api/clusters/")).toEqual([]);
  expect(methodsAt(routes, "/api/clusters/c1/more")).toEqual([]);
});

test("a caller's request id is kept when it is sane and replaced when it is not", () => {
  expect(requestIdOf(new Headers({ "x-request-id": "trace-1.a:b" }))).toBe("trace-1.a:b");
  for (const bad of ["", "a b", "x".repeat(65), "<script>"]) {
    expect(requestIdOf(new Headers({ "x-request-id": bad }))).toMatch(/^[0-9a-f-]{36}$/);
  }
});
