import { expect, test } from "vitest";
import { readRouteQuery } from "./route-query.ts";

const withSticky = (sticky: string) => readRouteQuery(Object.entries({ service: "api", sticky }));

test.each(["a", "ü", "😀"])("a text's limit counts %s as one character", (character) => {
  const from = (place: string) => readRouteQuery(Object.entries({ service: "api", from: place }));
  expect(from(character.repeat(128))).toMatchObject({ from: character.repeat(128) });
  expect(from(character.repeat(129))).toMatchObject([{ name: "from" }]);
  expect(withSticky(character.repeat(256))).toMatchObject({ sticky: character.repeat(256) });
});

test("a long sticky key is replaced by a short one that depends on all of it", () => {
  const session = "a".repeat(4_000);
  expect(withSticky(session)).toMatchObject({ sticky: expect.stringMatching(/^hash-\d+$/) });
  expect(withSticky(`${session}1`)).toEqual(withSticky(`${session}1`));
  expect(withSticky(`${session}1`)).not.toEqual(withSticky(`${session}2`));
  expect(withSticky("")).toMatchObject([{ name: "sticky" }]);
});
