// biome-ignore-all lint/suspicious/noTemplateCurlyInString: that is the notation of variables in files.
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { formatError } from "../../base/config/config-error.ts";
import { fileKind } from "../../base/config/file-kind.ts";
import { registrationSchema } from "../../catalog/registry/index.ts";
import type { Declaration } from "../declaration/declaration.ts";
import { declarationSchema } from "../declaration/declaration-schema.ts";
import { registrationsOf } from "../declaration/registrations.ts";
import { writeSitesFile } from "./sites-export.ts";
import { type Page, parseSitesFile } from "./sites-file.ts";

const FILE = `sites:
  - hosts: [www.shop.example, "*.shop.example"]
    service: web
    paths:
      - { prefix: /api, service: api }
    when_down: { page: down.html }
services:
  - name: web
    affinity: cookie
    check: { path: /health, headers: { authorization: "Bearer \${TOKEN}" }, status: 200, body_contains: ok }
    request_headers: { x-origin-secret: "\${TOKEN}" }
    clusters:
      - { id: web-london, place: London, endpoints: ["https://london.shop.example"], version: 2.4.0 }
      - { id: web-virginia, place: us-east-1, endpoints: ["https://virginia.shop.example"], priority: 1 }
  - name: api
    failover: nearest
`;
const ENV = { TOKEN: "hush\n" };
const PAGES: Readonly<Record<string, string>> = {
  "down.html": "<p>Back soon\r\n",
  "empty.html": " \n",
  "large.html": "é".repeat(131_073),
};

function readPage(name: string): Page {
  const text = PAGES[name];
  return text === undefined ? { ok: false, reason: `there is no file ${name}` } : { ok: true, text };
}

function parsed(text: string) {
  const read = parseSitesFile(text, ENV, readPage);
  if (read.ok) return read.value;
  throw new Error(read.errors.map((error) => formatError(error, "f")).join("\n"));
}

function changed(from: string, to: string): string {
  expect(FILE).toContain(from);
  return FILE.replace(from, () => to);
}

function errors(text: string): string[] {
  const read = parseSitesFile(text, ENV, readPage);
  expect(JSON.stringify(read.ok || read.errors)).not.toContain("hush");
  return read.ok ? [] : read.errors.map((error) => formatError(error, "f"));
}

test("CONFIG-50: a sites file yields a declaration that the API accepts, with clusters that never expire", () => {
  expect([fileKind(FILE), fileKind("services: []")]).toEqual(["sites", "sites"]);
  const { declaration, warnings } = parsed(FILE);
  expect(warnings).toEqual([]);
  expect(declarationSchema.parse(declaration)).toEqual(declaration);
  expect(declaration.pages).toEqual({ "down.html": "<p>Back soon\n" });
  expect(declaration.services[0]).toMatchObject({
    timeout_ms: 120_000,
    request_headers: { "x-origin-secret": "hush" },
  });
  const [london, virginia] = registrationsOf(declaration).map((each) => registrationSchema.parse(each));
  expect(london).toEqual({
    cluster_id: "web-london",
    coordinates: { latitude: expect.closeTo(51.5, 0), longitude: expect.closeTo(0, 0) },
    endpoints: [{ url: "https://london.shop.example" }],
    services: [{ name: "web", version: "2.4.0" }],
    health_check: {
      url: "https://london.shop.example/health",
      headers: { authorization: "Bearer hush" },
      status: [200],
      body_contains: "ok",
    },
    deregister_after_ms: 0,
    namespace: "default",
  });
  expect(virginia?.metadata).toEqual({ routing: { priority: 1 } });
});

test.each([
  ["www.shop.example", "WWW.Shop.Example."],
  ["www.shop.example", '" HTTPS://www.shop.example/ "'],
  ["www.shop.example", "ｗｗｗ。shop.example"],
  ['"*.shop.example"', "“*.SHOP.example.”"],
  ["/api", "api/"],
  ["/api", "/api/*"],
  ["x-origin-secret", "X-Origin-Secret"],
  ["status: 200", 'status: ["200"]'],
  ["affinity: cookie", "affinity: Cookie\n    timeout: 2 min\n    drain_time: 600\n    max_request_size: 5120MiB"],
  ['["https://london.shop.example"]', '[{ url: "https://london.shop.example" }]'],
])("CONFIG-51: %s may be written as %j", (from, to) => {
  expect(parsed(changed(from, to)).declaration).toEqual(parsed(FILE).declaration);
});

test("CONFIG-51: names and paths become what browsers send, and the text of a check stays as it is", () => {
  const text = changed("www.shop", "Bücher").replace("/api", "/café").replace(": ok", `: '"up": {{1}} '`);
  expect(parsed(text).declaration).toMatchObject({
    sites: [{ hosts: ["xn--bcher-kva.example", "*.shop.example"], paths: [{ prefix: "/caf%C3%A9" }] }],
    services: [{ check: { body_contains: '"up": {{1}} ' } }, {}],
  });
});

test.each([
  ["www.shop.example", '"http://shop.localhost:8080"', /^f:2:13: .* without a port/],
  ["www.shop.example", '"https://shop.example/cart"', /without a path/],
  ["www.shop.example", "127.0.0.1", /the API answers at IP addresses/],
  ["www.shop.example", "www.*.example", /wildcard only as the whole first label/],
  ["www.shop.example", '"a.example b.example"', /one host name for each entry/],
  ["www.shop.example", "a..example", /expected a host name such as/],
  ['"*.shop.example"', "*.shop.example", /\*.shop.example needs quotes/],
  ['"*.shop.example"', "WWW.shop.example.", /^f:2:31: the host www.shop.example is declared twice/],
  ["/api", "/", /already gets all other paths/],
  ["/api", "/api/../admin", /a plain path/],
  ["service: api }", "service: api }\n      - { prefix: /api/, service: web }", /^f:6.*prefix \/api is declared twice/],
  ["service: web", "service: wep", /^f:3.* wep is not declared.*did you mean web/],
  ["web-virginia", "web-london", /^f:14.*cluster web-london is declared twice/],
  ["failover: nearest", "failover: nearest\n  - name: api", /^f:17.*service api is declared twice/],
  ["London", "Londonn", /did you mean London/],
  ["2.4.0", '"${UNSET}"', /needs the environment variable UNSET/],
  ["priority: 1", "priority: 4", /at most 3/],
  ["priority: 1", "namespace: shop", /move web-virginia to the file of shop/],
  ["place: London", "coordinates: { latitude: 1, longitude: 2, height: 3 }", /unknown key "height"/],
  ["status: 200", "staus: 200", /^f:10.*unknown key "staus" in services\[0\].check \(did you mean status/],
  ["status: 200", "status: 2xx", /a status such as 200, or a list/],
  ["status: 200", "status: 99", /at least 200/],
  ["status: 200", "method: head", /another method than HEAD/],
  ["status: 200", "interval: 1s, timeout: 2s", /timeout of at most its interval/],
  ["path: /health, ", "", /either a path or a url/],
  ["path: /health", 'url: "https://shop.example/"', /which of the service's clusters is down/],
  ["priority: 1", "check: health", /a path such as \/health, a URL, or a mapping/],
  ["https://london.shop.example", "tcp://london.shop.example:1", /no HTTP endpoint/],
  ["https://london.shop.example", "london.shop.example", /a URL/],
  ["affinity: cookie", "max_request_size: 100Mbit", /KiB, MiB or GiB/],
  ["down.html", "gone.html", /^f:6:24: there is no file gone.html$/],
  ["down.html", "empty.html", /is empty/],
  ["down.html", "large.html", /has 262146 bytes, expected at most 262144/],
  ["x-origin-secret", "Host", /MPREG sets this one/],
  ["x-origin-secret", "X-A: b, x-a", /each header once/],
  ["failover: nearest", "automatic_failover: false", /^f:15.*service api needs failover: single_active/],
  [
    "nearest",
    "single_active\n    promotion: { type: webhook, secret: <stored> }",
    /^f:17.*needs a url for its promotion/,
  ],
  ["nearest", "single_active\n    promotion: { type: agent, url: 'https://a.example' }", /^f:17.*the type webhook/],
  ["priority: 1", "tunnel: true", /^f:14.*only an agent can carry a tunnel/],
])("CONFIG-52: %s changed to %j is one error that names the cause", (from, to, message) => {
  expect(errors(changed(from, to))).toEqual([expect.stringMatching(message)]);
});

test.each([
  "request_headers: hush",
  "request_headers: [x-key: hush]",
  "request_headers: { x-key:hush }",
  "request_headers: { x-key: a,hush }",
  "request_headers: { x-key: a,hush$HOME }",
  "request_headers: { x-key hush: a }",
  "request_headers: { x-key: [hush] }",
  'request_headers: { x-key: "hush\\nmore" }',
  "request_headers: { x-key: hushé }",
  "request_headers: { x-key: *hush }",
  "request_headers: { x-key: &hush }",
  "request_headers: { x-key: !hush }",
  "request_headers: { x-key: !a!hush b }",
  "request_headers:\n      x-key: |hush",
  "request_headers:\n      x-key: }hush",
  'request_headers:\n      x-key: "a"hush',
  'request_headers: { connection: "${UNSET:-hush}" }',
  'request_header: { x-key: "${UNSET:+hush}" }',
  "check: { path: /, authorization:hush }",
  "check: https://me:hush@shop.example/",
  "promotion: { type: webhook, url: hooks.example/hush }",
  'promotion: { type: webhook, url: "${UNSET:-hooks.example}/hush" }',
  "check: me:hush@shop.example/",
])("CONFIG-52: the error about %j does not contain the secret", (line) => {
  expect(errors(`services:\n  - name: web\n    ${line}\n`)).not.toEqual([]);
});

test("CONFIG-52: an empty file is an error, because applying it would remove everything", () => {
  expect(errors("# nothing\n")).toEqual([expect.stringContaining("the file is")]);
});

test("CONFIG-50: a cluster without a check, and keys without an effect, cause warnings", () => {
  const { declaration, warnings } = parsed(`services:
  - { name: web, clusters: [{ id: a, endpoints: ["http://a.example"], ttl: 15 }] }
  - { name: api, check: /health }`);
  expect(warnings).toEqual(
    [/^a: without a check/, /^a: ttl/, /^api: the check has no effect/].map((start) => expect.stringMatching(start)),
  );
  expect(registrationsOf(declaration)[0]).toMatchObject({ health_check: undefined });
  expect(registrationsOf(declaration)[0]).not.toHaveProperty("ttl_ms");
});

const exported = (declaration: Declaration): Declaration => {
  const read = parseSitesFile(writeSitesFile(declaration), {}, () => expect.unreachable());
  return read.ok ? read.value.declaration : expect.unreachable(JSON.stringify(read.errors));
};

test("CONFIG-53: an export needs no file or variable, and yields the same declaration", () => {
  const { declaration } = parsed(
    changed("affinity: cookie", "timeout: 1500ms\n    drain_time: 0\n    max_request_size: 3MiB\n    public: yes")
      .replace("2.4.0", '2.10, tags: ["007", "a$$b"], check: { path: "/h?$$top=1", interval: 90, timeout: 0.1 }')
      .replace("place: us-east-1", "coordinates: { latitude: 1, longitude: 2 }")
      .replace('"https://virginia.shop.example"', "{ url: 'https://virginia.shop.example', weight: 0 }"),
  );
  expect(exported(declaration)).toEqual(declaration);
});

test("CONFIG-53: any page and any text of a check survive an export, which has no control characters", async () => {
  const { declaration } = parsed(FILE);
  const parts = [
    "\n",
    "\r\n",
    " ",
    "\t",
    "${X}",
    "$$",
    "{{a}}",
    '"',
    "'",
    "#",
    ": ",
    "---",
    "\\",
    "\u202e",
    "\x1b",
    "😀",
  ];
  const text = fc.array(fc.constantFrom(...parts, "a"), { maxLength: 12 }).map((chosen) => chosen.join(""));
  await fc.assert(
    fc.property(text, text, (before, after) => {
      const written = `${before}x${after}`;
      const services = declaration.services.map((each) => ({ ...each, check: { path: "/", body_contains: written } }));
      const whole = { ...declaration, services, pages: { "down.html": written } };
      expect(exported(whole)).toEqual(whole);
      expect(writeSitesFile(whole)).not.toMatch(/(?!\n)[\p{Cc}\p{Cf}]/u);
    }),
    { numRuns: 60 },
  );
});

test("CONFIG-53: the options of a single active cluster survive an export, and the API accepts them", () => {
  const options = [
    "Single-Active",
    "failover_after: 2m",
    "automatic_failover: false",
    "promotion: { type: agent, timeout: 90 }",
  ];
  const { declaration } = parsed(changed("nearest", options.join("\n    ")));
  expect(declaration.services[1]).toMatchObject({
    failover: "single_active",
    failover_after_ms: 120_000,
    automatic_failover: false,
    promotion: { type: "agent", timeout_ms: 90_000 },
  });
  expect(declarationSchema.parse(exported(declaration))).toEqual(declaration);
});

test("CONFIG-53: a place that has moved in the list of cities is exported as its stored position", () => {
  const { declaration } = parsed(FILE);
  const moved = JSON.parse(JSON.stringify(declaration).replace('"London"', '"Paris"')) as Declaration;
  expect(registrationsOf(exported(moved))).toEqual(registrationsOf(declaration));
});

test("CONFIG-50: a thousand sites share a page, which is read once", () => {
  const names = Array.from({ length: 1_000 }, (_, i) => `s${i}`);
  const sites = names.map((name) => `- { hosts: [${name}.example], service: ${name}, when_down: { page: down.html } }`);
  const services = names.map((name) => `- { name: ${name} }`);
  const asked: string[] = [];
  const read = parseSitesFile(["sites:", ...sites, "services:", ...services].join("\n"), {}, (name) => {
    asked.push(name);
    return readPage(name);
  });
  expect(read.ok && declarationSchema.parse(read.value.declaration).sites).toHaveLength(1_000);
  expect(asked).toEqual(["down.html"]);
});

test("CONFIG-52: the API refuses contradictions and missing pages with their paths", () => {
  const { declaration } = parsed(FILE);
  const { error } = declarationSchema.safeParse({ ...declaration, services: [], pages: { "other.html": "a" } });
  expect(error?.issues.map(({ path }) => path.join("."))).toEqual([
    "sites.0.service",
    "sites.0.paths.0.service",
    "sites.0.when_down.page",
    "pages.other.html",
  ]);
});

test("CONFIG-50: the API and the file have the same defaults", () => {
  const written = {
    sites: [{ hosts: ["shop.example"], service: "web", paths: [{ prefix: "/a", service: "web" }] }],
    services: [{ name: "web" }],
  };
  expect(declarationSchema.parse(written)).toEqual(parsed(JSON.stringify(written)).declaration);
});

test("a file with only receivers is valid for a caller that checks what it would remove", () => {
  const parse = (text: string, acceptsOnlyReceivers: boolean) =>
    parseSitesFile(text, {}, () => ({ ok: false, reason: "no pages" }), { acceptsOnlyReceivers });
  expect(parse("notifications: []", true)).toMatchObject({ value: { hasOnlyReceivers: true } });
  expect(parse("services: []\nnotifications: []", true)).toMatchObject({ value: { hasOnlyReceivers: false } });
  expect(parse("notifications: []", false).ok).toBe(false);
  for (const text of ["notifications:", "namespace: shop"]) expect(parse(text, true).ok).toBe(false);
});

test("a file removes everything only if it says so", () => {
  const parse = (text: string) => parseSitesFile(text, {}, () => ({ ok: false, reason: "no pages" }));
  for (const text of ["sites:", "namespace: shop"])
    expect(parse(text)).toMatchObject({ errors: [{ message: expect.stringContaining("write services: []") }] });
  expect(parse("services: []")).toMatchObject({ ok: true, value: { declaration: { sites: [], services: [] } } });
});

test("ca_file stores only the certificates of its file, and an export has them in place", () => {
  const pem = `-----BEGIN CERTIFICATE-----\n${"A".repeat(64)}\n-----END CERTIFICATE-----\n`;
  const key = pem.replaceAll("CERTIFICATE", "PRIVATE KEY");
  const read = (keys: string, text: string) =>
    parseSitesFile(`services: [{ name: web, ${keys} }]`, {}, () => ({ ok: true, text }));
  const file = read("ca_file: ca.pem", `subject=Shop\n${pem}${key}${pem}`.replaceAll("\n", "\r\n"));
  if (!file.ok) throw new Error(JSON.stringify(file.errors));
  expect(declarationSchema.parse(file.value.declaration).services[0]?.ca).toBe(pem + pem);
  expect(parseSitesFile(writeSitesFile(file.value.declaration), {}, () => ({ ok: false, reason: "" }))).toEqual(file);
  expect(JSON.stringify(read("ca_file: ca.pem", key))).toContain("ca.pem has no certificate");
  expect(JSON.stringify(read("ca_file: ca.pem", pem.repeat(200)))).toContain("at most 16384");
  expect(read(`ca: ${JSON.stringify(pem + key)}`, "").ok).toBe(false);
});

test("a top-level x- key holds anchors, and one further down is refused", () => {
  const text = "x-usual: &usual { max_request_size: 100MB }\nservices: [{ <<: *usual, name: web }]\n";
  expect(fileKind(text)).toBe("sites");
  expect(parsed(text).declaration.services).toMatchObject([{ max_request_bytes: 100_000_000 }]);
  expect(writeSitesFile(parsed(text).declaration)).toContain("100MB");
  expect(() => parsed("services: [{ name: web, x-secret: a }]")).toThrow("unknown key");
});

test("names that differ only in letter case are pointed out", () => {
  const { warnings } = parsed(`${changed("web-virginia", "Web-London")}  - name: API\n`);
  expect(warnings).toEqual([expect.stringMatching(/^api and API, web-london and Web-London: .* letter case/)]);
});

test("a file with a guessed key gets the known keys, and no advice to remove everything", () => {
  expect(() => parsed("receivers: []")).toThrow(/^f:1:1: unknown key "receivers" .*one of [^\n]*notifications[^\n]*$/);
});
