import { UnsecuredJWT } from "jose";
import { expect, test } from "vitest";
import { endsSoon } from "./token-end.ts";

const NOW = Date.UTC(2026, 0, 1);
const token = (days: number): string => new UnsecuredJWT({ exp: NOW / 1_000 + days * 86_400 }).encode();

test("a token that expires within a week produces a warning with advice", () => {
  expect(endsSoon(token(1), NOW, true)).toMatch(/2026-01-02T00:00:00.000Z.*token_file.*--expires 90d/);
  expect(endsSoon(token(-1), NOW, true)).toContain("2025-12-31");
  expect(endsSoon(token(90), NOW, true)).toBeNull();
  expect(endsSoon("no token at all", NOW, true)).toBeNull();
});

test("an agent that registers no cluster is advised to use a viewer token", () => {
  expect(endsSoon(token(1), NOW, false)).toMatch(/read the catalog.*--role viewer/);
});
