import { expect, test } from "vitest";
import { problemError } from "./api.ts";

test("each validation error is printed once", () => {
  const errors = [
    { path: "query.from", message: "no such place" },
    { path: "query.lat", message: "too big" },
  ];
  const body = { code: "invalid_request", detail: "query.from: no such place", errors };
  expect(problemError({ status: 400, body }).message).toBe(
    "400 invalid_request: query.from: no such place\n  query.lat: too big",
  );
});

test("a missing role error shows how to get a suitable token", () => {
  const detail = "this needs the role admin; the token has operator";
  expect(problemError({ status: 403, body: { code: "forbidden", detail } }).message).toContain("token --role admin");
});

test("no token is suggested if a token would not help", () => {
  const body = { code: "key_reserved", detail: "Keys that begin with mpreg/ are decided by ballot" };
  expect(problemError({ status: 403, body }).message).not.toContain("token");
});

test("a status that Cloudflare sends for an edge is explained", () => {
  expect(problemError({ status: 530, body: null }).message).toContain("530: its host cannot be found");
});

test("a key that the edge does not know points to its version", () => {
  const told = (message: string): string =>
    problemError({ status: 400, body: { code: "invalid_request", errors: [{ path: "sites[0]", message }] } }).message;
  expect(told('Unrecognized key: "https_only"')).toContain("earlier version");
  expect(told("is missing")).not.toContain("earlier version");
});
