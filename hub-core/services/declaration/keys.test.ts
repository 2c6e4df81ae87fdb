import { expect, test } from "vitest";
import { z } from "zod";
import { differenceOf } from "../../apply/difference.ts";
import { withoutSecrets } from "../../apply/secrets.ts";
import { fileSchemaOf } from "../../base/config/keys/file-form.ts";
import { atEdges, type Key, type Keys, mapping, mappingIn, plain } from "../../base/config/keys/key.ts";
import { type DeclaredService, KEPT_SECRET } from "./declaration.ts";
import { declarationSchema } from "./declaration-schema.ts";
import { SERVICE, TOP_LEVEL } from "./keys.ts";

const least = declarationSchema.parse({
  sites: [{ hosts: ["a.test"], service: "web", paths: [{ prefix: "/a", service: "web" }] }],
  services: [{ name: "web", check: { path: "/" }, clusters: [{ id: "a", endpoints: [{ url: "http://a.test" }] }] }],
});

test("a file without new keys is stored as the first release stored it", () => {
  expect(JSON.stringify(least)).toBe(
    '{"namespace":"default","sites":[{"hosts":["a.test"],"service":"web","paths":[{"prefix":"/a","service":"web","strip":false}]}],"services":[{"name":"web","affinity":"none","drain_time_ms":600000,"timeout_ms":120000,"max_request_bytes":5368709120,"request_headers":{},"public":false,"check":{"path":"/"},"clusters":[{"id":"a","endpoints":[{"url":"http://a.test"}]}]}],"pages":{}}',
  );
});

test("a key must say whether it is secret, also below another key", () => {
  // @ts-expect-error A schema alone is no key.
  expect(() => mapping({ token: z.string() })).toThrow();
  expect(() => fileSchemaOf({ dns: plain(z.object({ token: z.string() }), "") })).toThrow("token with mapping()");
});

test("SITE-5: every secret key accepts the marker of an export", () => {
  const all = (keys: Keys = {}): Key[] =>
    Object.values(keys).flatMap((key) => [key, ...all(mappingIn(key.schema)?.keys)]);
  const secrets = all(TOP_LEVEL).filter(({ isSecret }) => isSecret);
  expect(secrets).toContain(SERVICE.request_headers);
  for (const { schema, meaning } of secrets)
    expect(
      [KEPT_SECRET, { name: KEPT_SECRET }].some((value) => schema.safeParse(value).success),
      meaning,
    ).toBe(true);
});

test("SITE-5: a key of a newer build counts as a change, and is hidden from viewers and edges", () => {
  const service = { ...(least.services[0] as DeclaredService), later: "hush" };
  const newer = { ...least, services: [service], later: { list: [{ token: "hush" }] } };
  expect(differenceOf(newer, least)).toMatchObject([
    { kind: "namespace", fields: [{ field: "later.list.0.token", from: "(secret)", to: null }] },
    { kind: "service", fields: [{ field: "later", from: "(secret)", to: null }] },
  ]);
  expect(JSON.stringify(withoutSecrets(newer))).not.toContain("hush");
  const { check, clusters, later, ...rules } = service;
  expect(atEdges(SERVICE, service)).toEqual(rules);
});
