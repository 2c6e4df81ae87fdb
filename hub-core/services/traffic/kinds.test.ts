import { expect, test } from "vitest";
import { firstNameOf, isFile, kindOfRequest, lastNameOf } from "./kinds.ts";
import { isWrite } from "./samples.ts";

function kind(request: string): number {
  const [method = "", target = ""] = request.split(" ");
  const { pathname, search } = new URL(target, "http://shop.test");
  return kindOfRequest(method, pathname, search);
}

test.each([
  ["GET /item/1", "GET /item/22", [true, true, true]],
  ["GET /blog/my-post", "GET /blog/another", [false, true, false]],
  ["GET /acme/export", "GET /globex/export", [false, false, true]],
  ["GET /mcp", "POST /mcp", [false, true, true]],
  ["GET /socket?transport=1", "GET /socket?transport=1&sid=2", [false, true, true]],
  ["GET /api/v1/items/1", "GET /api/v1/carts/1", [false, false, false]],
])("%s and %s share their kind, first name and last name: %j", (a, b, expected) => {
  expect([(each: number) => each, firstNameOf, lastNameOf].map((part) => part(kind(a)) === part(kind(b)))).toEqual(
    expected,
  );
});

test.each([
  ["GET /assets/app-3f2a.js", true, false],
  ["GET /logo.PNG?v=2", true, false],
  ["GET /index.php", false, false],
  ["PUT /photos/cat.jpg", false, true],
])("%s is a file: %s, and a write: %s", (request, file, write) => {
  expect([isFile(kind(request)), isWrite(kind(request))]).toEqual([file, write]);
  expect(kind(request)).toBeLessThan(2 ** 32);
});
