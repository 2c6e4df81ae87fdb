import { expect, test } from "vitest";
import { z } from "zod";
import { FILE_KINDS, jsonSchemaOf } from "./json-schema.ts";

/** The paths of mappings that would ignore an unknown key. RFC 7517 requires that of signing keys. */
function lenientMappings(schema: unknown, path = ""): string[] {
  if (typeof schema !== "object" || schema === null || path.endsWith("jwks")) return [];
  const isLenient =
    "properties" in schema && (schema as { additionalProperties?: unknown }).additionalProperties !== false;
  const below = Object.entries(schema).flatMap(([key, value]) => lenientMappings(value, `${path}/${key}`));
  return isLenient ? [path, ...below] : below;
}

test.each(FILE_KINDS)("every mapping of a %s file refuses unknown keys", (kind) => {
  expect(lenientMappings(jsonSchemaOf(kind))).toEqual([]);
});

test("a mapping that ignores unknown keys is found", () => {
  const schema = z.toJSONSchema(z.strictObject({ a: z.object({ b: z.int() }) }), { io: "input" });
  expect(lenientMappings(schema)).toEqual(["/properties/a"]);
});

test("editors get the description of a key, without its links", () => {
  expect(jsonSchemaOf("node")).toMatchObject({
    properties: { node: { properties: { hub_tier: { description: "The hub's tier." } } } },
  });
  expect(JSON.stringify(FILE_KINDS.map(jsonSchemaOf))).not.toMatch(/\.md[#)]/);
});
