/** Every text field says what it holds, and a value means the same in a file, in the API and in an export. */

import type { OpenAPIHono } from "@hono/zod-openapi";
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { z } from "zod";
import { withoutSecrets } from "../../hub-core/apply/secrets.ts";
import { byLabel } from "../../hub-core/base/cluster-labels.ts";
import { federationFileSchema, parseFederationFile } from "../../hub-core/base/config/federation-file.ts";
import { nodeFileSchema, parseNodeFile } from "../../hub-core/base/config/node-file.ts";
import { valueAt } from "../../hub-core/base/config/schema-errors.ts";
import { fieldIn, type Path, schemaAt } from "../../hub-core/base/config/schema-walk.ts";
import { asName, textFieldOf } from "../../hub-core/base/input/text-fields.ts";
import type { Declaration } from "../../hub-core/services/declaration/declaration.ts";
import { declarationSchema, storedDeclarationSchema } from "../../hub-core/services/declaration/declaration-schema.ts";
import { clusterFileSchema } from "../../hub-core/services/files/cluster-file.ts";
import { writeSitesFile } from "../../hub-core/services/files/sites-export.ts";
import { parseSitesFile, sitesFileSchema } from "../../hub-core/services/files/sites-file.ts";
import { apiGroups } from "../../workers/edge/dispatch/routes.ts";
import { features } from "../../workers/edge/features.ts";
import { type Field, near, textFieldsOf, wrapped } from "./fields.ts";

const undeclared = (root: z.core.$ZodType): Field[] => textFieldsOf(root).filter(({ schema }) => !textFieldOf(schema));
const namesOf = (fields: readonly Field[]): string[] => fields.map(({ name }) => name);

test("CONFIG-55: every text field of a file says whether it is a name, free text or a secret", () => {
  const faulty = z.object({ a: asName(z.string()).min(1), b: z.array(z.object({ c: z.url().optional() })) });
  expect(namesOf(undeclared(faulty))).toEqual(["b.c"]);
  const roots = [nodeFileSchema, federationFileSchema, clusterFileSchema, sitesFileSchema, declarationSchema];
  expect(namesOf(roots.flatMap(undeclared))).toEqual([]);
});

test("CONFIG-55: the API changes no text unless its field says what it holds", async () => {
  const groups = (await Promise.all(apiGroups(features).map(({ load }) => load()))) as unknown as OpenAPIHono[];
  const inputs = groups
    .flatMap(({ openAPIRegistry }) => openAPIRegistry.definitions)
    .flatMap((each): unknown[] => {
      const { params, query, headers, body } = (each.type === "route" && each.route.request) || {};
      return [params, query, headers, valueAt(body, ["content", "application/json", "schema"])];
    });
  const texts = ["Ab", "", "1.2", "https://a.example/b"].flatMap(wrapped);
  const changes = ({ schema }: Field): boolean =>
    texts.some((text) => (z.safeParse(schema, text).data ?? text) !== text);
  const faulty = z.object({ faulty: z.string().trim() });
  const fields = [...inputs.filter((each) => each instanceof z.ZodType), faulty].flatMap(undeclared);
  expect(namesOf(fields)).toContain("reason");
  expect(namesOf(fields.filter(changes))).toEqual(["faulty"]);
});

const SIGNING = "hush".repeat(8);
const HOOK = { url: "https://hook.example/hush", secret: SIGNING };
const service = (keys: object): object => ({ services: [{ name: "web", ...keys }] });
const cluster = (keys: object): object =>
  service({ clusters: [{ id: "one", endpoints: [{ url: "http://one.example/a" }], ...keys }] });
const site = (keys: object): object => ({ ...service({}), sites: [{ hosts: ["shop.example"], ...keys }] });
const mail = (keys: object): object => ({
  notifications: [
    {
      name: "team",
      type: "email",
      url: "smtps://me:hush@mail.example",
      from: "Shop <a@shop.example>",
      to: ["ops@shop.example"],
      ...keys,
    },
  ],
});
const whole = (part: object): object => ({ sites: [], services: [], ...part });
const CHECKS = [
  { path: "/up", host: "in.example", headers: { key: "hush" }, body_contains: "fine" },
  { url: "http://one.example/up" },
];
const SAMPLES = [
  { namespace: "shop" },
  site({ redirect_to: "https://other.example/a" }),
  site({ service: "web", paths: [{ prefix: "/api", service: "web" }], outside_check: "https://shop.example/" }),
  { ...site({ service: "web", when_down: { page: "key" } }), pages: { key: "<p>soon" } },
  {
    ...site({ service: "web", delivery: "dns", fallback: "spare.example" }),
    ...cluster({ check: { path: "/" } }),
    dns: { provider: "cloudflare", token: "hush" },
  },
  service({
    affinity: "cookie",
    affinity_cookie: { domain: "shop.example" },
    request_headers: { key: "hush" },
    host_header: "in.example",
  }),
  service({ ca: `-----BEGIN CERTIFICATE-----\n${"A".repeat(64)}\n-----END CERTIFICATE-----\n` }),
  service({ failover: "single_active", promotion: { type: "webhook", ...HOOK } }),
  ...CHECKS.flatMap((check) => [service({ check }), cluster({ check })]),
  cluster({ region: "north", version: "blue", tags: ["fast"], ...byLabel(() => "eu") }),
  cluster({ place: "Dublin" }),
  { dns: { provider: "rfc2136", server: "ns.example", zone: "shop.example", key_name: "update", secret: SIGNING } },
  { dns: { provider: "webhook", ...HOOK } },
  mail({}),
  { notifications: [{ name: "team", type: "pagerduty", secret: "hush" }] },
].map(whole);

function pathsIn(value: unknown, path: Path = []): Path[] {
  if (typeof value !== "object" || value === null) return [path];
  return Object.entries(value).flatMap(([key, each]) =>
    pathsIn(each, [...path, Array.isArray(value) ? Number(key) : key]),
  );
}

function sampleFor(name: string): { readonly sample: object; readonly path: Path } {
  const isNamed = (path: Path): boolean => path.filter((step) => step !== 0 && step !== "key").join(".") === name;
  const [found] = SAMPLES.flatMap((sample) =>
    pathsIn(sample)
      .filter(isNamed)
      .map((path) => ({ sample, path })),
  );
  return found ?? expect.unreachable(`Add a sample with ${name}`);
}

const read = (text: string, env = {}) => parseSitesFile(text, env, () => ({ ok: false, reason: "no such file" }));
function declared(text: string, env = {}): Declaration | undefined {
  const file = read(text, env);
  return file.ok ? file.value.declaration : undefined;
}

test.each([...new Set(namesOf(textFieldsOf(declarationSchema)))])(
  "CONFIG-56: %s is the same through a file, a variable and the API, and survives an export",
  async (name) => {
    const { sample, path } = sampleFor(name);
    const valid = String(valueAt(sample, path));
    const field = fieldIn(schemaAt(declarationSchema, path));
    // Other fields may refer to the value.
    const json = (text: string): string =>
      JSON.stringify(sample).replaceAll(JSON.stringify(valid), () => JSON.stringify(text));
    expect(declarationSchema.safeParse(sample).error).toBeUndefined();
    expect(read(json(valid))).toMatchObject({ ok: true });
    const holds = (text: string): void => {
      const api = declarationSchema.safeParse(JSON.parse(json(text))).data;
      const isAsTyped = field?.variables === "none" || field?.variables === "password";
      const file = read(json(isAsTyped ? text : text.split("$").join("$$")));
      if (!file.ok) expect(JSON.stringify(file.errors)).not.toContain("hush");
      const written = file.ok ? file.value.declaration : undefined;
      if (written) expect(declarationSchema.parse(written)).toEqual(written);
      if (!api) return;
      // A tag or a header loses the quotes of its variable.
      const isUnwrapped =
        field?.form === "tag" || (field?.form === "header" && /^["'`].*["'`]$/s.test(String(valueAt(api, path))));
      const filled = field?.variables === "none" || isUnwrapped ? undefined : declared(json(`\${V}`), { V: text });
      for (const each of [written, filled]) if (each) expect(valueAt(each, path)).toBe(valueAt(api, path));
      if (field?.kind === "free text") expect(valueAt(api, path)).toBe(text);
      expect(JSON.stringify(withoutSecrets(api))).not.toContain("hush");
      // Only the reader of files looks up the position of a place.
      const stored = name.endsWith(".place") ? written : api;
      if (stored) expect(declared(writeSitesFile(stored))).toEqual(stored);
    };
    const examples = [...wrapped(valid), ...["$", "{{a}}"].flatMap((text) => [text + valid, valid + text])];
    await fc.assert(fc.property(near(valid), holds), {
      numRuns: 24,
      examples: examples.map((text): [string] => [text]),
    });
  },
);

test("CONFIG-55: straight quotes belong to a header and a tag, and padding does not", () => {
  for (const [written, meant] of [
    ["'self'", "'self'"],
    ["`a` || `b`", "`a` || `b`"],
    ["“a”\r\n", "a"],
  ]) {
    const file = declared(
      JSON.stringify(cluster({ tags: [written], check: { path: "/", headers: { key: written } } })),
    );
    expect(file?.services[0]?.clusters[0]).toMatchObject({ tags: [meant], check: { headers: { key: meant } } });
  }
});

test("CONFIG-55: a list in a variable keeps its characters", () => {
  const to = ["Team² <a@shop.example>", "b@shop.example"];
  for (const TO of [to.join(), JSON.stringify(to)])
    expect(declared(JSON.stringify(whole(mail({ to: `\${TO}` }))), { TO })?.notifications?.[0]?.to).toEqual(to);
});

const node = (more: string, env = {}) =>
  parseNodeFile(
    `node: { id: a, region: r, hub_tier: global, coordinates: { latitude: 1, longitude: 2 } }\n${more}`,
    env,
  );

test("CONFIG-55: a prefix keeps its space, a name its two quoted words, and an exact text everything", () => {
  const file = node(`state: { strategies: [{ prefix: "plan ", strategy: last_write_wins }] }
security: { authentication: { issuer: '"a" and "b"', audience: !exact "'$HOME'" } }`);
  expect(file).toMatchObject({
    value: {
      settings: {
        state: { strategies: [{ prefix: "plan " }] },
        security: { issuer: '"a" and "b"', audience: "'$HOME'" },
      },
    },
  });
  expect(JSON.stringify(parseFederationFile("federation: { name: !exact a }", {}))).toContain("cannot have !exact");
});

test("CONFIG-5: a key's name does not make its value a secret, and a misplaced secret stays hidden", () => {
  expect(JSON.stringify(node("routing: { splits: { password-reset: [{ version: a, share: half }] } }"))).toContain(
    "half",
  );
  const misplaced = [
    node(`security: { authentication: { secret: "\${hush" } }`),
    node("security: { authentication: { previous_secret_keys: hush } }"),
    node("x-keys: { password: *hush }"),
    read("notifications: https://hook.example/hush"),
    read(`notifications: ["https://hook.example/\${hush"]`),
    read(JSON.stringify(mail({ to: HOOK.url }))),
    read(JSON.stringify(service({ host_header: "x-key: hush" }))),
  ];
  expect(misplaced.filter(({ ok }) => ok)).toEqual([]);
  expect(JSON.stringify(misplaced)).not.toContain("hush");
});

test("an apply refuses an address that SMTP cannot name, and a restore accepts it", () => {
  const stored = storedDeclarationSchema.parse(whole(mail({ to: ["ops@[shop.example"] })));
  expect(declarationSchema.safeParse(stored).error?.issues).toMatchObject([{ path: ["notifications", 0, "to", 0] }]);
  expect(read(writeSitesFile(stored))).toMatchObject({ errors: [{ path: "notifications[0].to[0]" }] });
});

test.each([
  ["'Bearer abc'", "Bearer abc"],
  ['"Bearer abc"\r', "Bearer abc"],
  ['"a", "b"', '"a", "b"'],
])("CONFIG-34: the variable %j gives a header or a prefix the value %j", (V, meant) => {
  const file = declared(JSON.stringify(cluster({ check: { path: "/", headers: { authorization: `\${V}` } } })), { V });
  expect(file?.services[0]?.clusters[0]).toMatchObject({ check: { headers: { authorization: meant } } });
  expect(prefixOf(`\${V}`, { V })).toBe(meant);
});

function prefixOf(prefix: string, env = {}): unknown {
  const file = node(`state: ${JSON.stringify({ strategies: [{ prefix, strategy: "last_write_wins" }] })}`, env);
  return file.ok ? valueAt(file.value, ["settings", "state", "strategies", 0, "prefix"]) : null;
}

test("CONFIG-55: a prefix is unchanged or refused", () => {
  expect(["«a»", "'a'", "plan \n", "\u200Ba"].map((text) => prefixOf(text))).toEqual(["«a»", "'a'", null, null]);
});

test("CONFIG-34: full-width letters in a list variable name the ordinary mailbox", () => {
  const to = ["ｏｐｓ@b.example", "Team² <ｃ@b.example>"];
  for (const TO of [to.join(), JSON.stringify(to)])
    expect(declared(JSON.stringify(whole(mail({ to: `\${TO}` }))), { TO })?.notifications?.[0]?.to).toEqual([
      "ops@b.example",
      "Team² <c@b.example>",
    ]);
});
