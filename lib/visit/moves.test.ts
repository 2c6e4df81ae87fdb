import { expect, test } from "vitest";
import { HeaderCopy } from "../http/request-head.ts";
import { mayStemFromMove } from "./moves.ts";
import type { Visit } from "./visit.ts";

const PAGE = { "sec-fetch-dest": "document", cookie: "session=anna" };

test.each([
  ["GET /", {}, 404, false],
  ["GET /v1/items/7", {}, 403, false],
  ["GET /account", PAGE, 404, false],
  ["GET /account", PAGE, 401, true],
  ["GET /api/basket", { cookie: "session=anna" }, 404, true],
  ["GET /api/renamed", { referer: "https://shop.example/" }, 404, true],
  ["GET /mcp", { "mcp-session-id": "1" }, 404, true],
  ["GET /socket.io/?sid=x", {}, 400, true],
  ["GET /jobs/3f9c2ab1", {}, 404, true],
  ["GET /app.js", {}, 404, true],
  ["POST /basket", { "next-action": "7f3a" }, 404, true],
])("CANARY-10: %s with %j is refused with %i, which a move may explain: %s", (line, given, status, expected) => {
  const [method, target = ""] = line.split(" ");
  const { pathname: path, search } = new URL(target, "https://shop.example");
  const visit = { method, path, search, headers: new HeaderCopy(new Headers(given)) } as unknown as Visit;
  expect(mayStemFromMove(visit, status)).toBe(expected);
});
