/** Each program that reads a text from us gets it back by decoding it once. test/hubs/mail.long.isolated.test.ts covers e-mail. */
import { execFileSync } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import * as fc from "fast-check";
import { parse } from "smol-toml";
import { expect, onTestFinished, test } from "vitest";
import { joinText, type Roster } from "../../addons/servers/deploy/join-file.ts";
import { firstSitesText } from "../../addons/servers/deploy/sites-text.ts";
import { orderConfig } from "../../addons/servers/node/caddy/config.ts";
import { type CaddySettings, caddySection, resolveCaddy } from "../../hub-core/base/config/caddy.ts";
import { parseNodeFile } from "../../hub-core/base/config/node-file.ts";
import { valueAt } from "../../hub-core/base/config/schema-errors.ts";
import { checkPathSchema } from "../../hub-core/base/input/http-schemas.ts";
import { RECEIVER_TYPES, type Receiver } from "../../hub-core/services/declaration/declaration.ts";
import { parseClusterFile } from "../../hub-core/services/files/cluster-file.ts";
import { readRegistration } from "../../hub-core/services/files/registration-file.ts";
import { parseSitesFile } from "../../hub-core/services/files/sites-file.ts";
import { postOf } from "../../hub-core/services/notifications/formats.ts";
import type { Notification } from "../../hub-core/services/notifications/records.ts";
import { failureOf } from "../../infra/agent/promotion.ts";
import { quoted, unitCommand } from "../../infra/base/quoted.ts";
import { text as capnpText } from "../../infra/base/runtime/workerd-config.ts";
import { deployable } from "../../infra/deploy/deployable.ts";
import { federationText, sitesText } from "../../infra/deploy/first-files.ts";
import { renderWranglerToml } from "../../infra/deploy/wrangler-toml.ts";
import { exposition } from "../../workers/edge/handlers/admin/metrics/exposition.ts";
import { awkward, wrapped } from "./fields.ts";

const TEXTS = [
  ...wrapped("a b"),
  "$HOME",
  `\${HOME}`,
  "{env.HOME}",
  "{{a}}",
  "%n",
  "&amp;",
  "\\n",
  ...(await fc.sample(awkward, { numRuns: 40 })),
];
const PLACE = { place: "Dublin", coordinates: { latitude: 53, longitude: -6 } };
const ANSWERS = {
  name: "shop",
  hosts: ["shop.example"],
  copies: [{ url: "https://one.example", ...PLACE }],
  check: "/",
};

function promoteOf(promote: string): string | undefined {
  const file = parseClusterFile(
    JSON.stringify({ cluster: { id: "a", endpoints: ["http://a.example"] }, services: [{ name: "db", promote }] }),
    {},
  );
  return file.ok ? file.value.services[0]?.promote : undefined;
}

test("CONFIG-56: a shell gets the words of a promote command as they were written", () => {
  const words = TEXTS.filter((text) => promoteOf(`a ${text} b`) !== undefined);
  expect(words).toContain("$HOME");
  const command = `'printf' '%s\\0' ${words.map(quoted).join(" ")} ''`;
  expect(promoteOf(command)).toBe(command);
  expect(execFileSync("/bin/sh", ["-c", command], { encoding: "utf8" }).split("\0")).toEqual([...words, "", ""]);
});

test.each([
  ['"/x/promote.sh" "$MPREG_SERVICE"\n', '"/x/promote.sh" "$MPREG_SERVICE"\n'],
  ["touch a\\ ", "touch a\\ "],
  ["“pg_ctl promote”\r\n", "pg_ctl promote"],
  ['"pg_ctl promote"', '"pg_ctl promote"'],
  ["pg_ctl\u00A0promote", undefined],
  [" ", undefined],
])("CONFIG-55: the command %j is read as %j", (written, meant) => {
  expect(promoteOf(written)).toBe(meant);
});

/** Decodes escapes, and drops each character that the program would act on. */
const decoded = (text: unknown, escapeOrActive: RegExp): string => String(text).replace(escapeOrActive, "$1");
const ENTITIES: Readonly<Record<string, string>> = { "&amp;": "&", "&lt;": "<", "&gt;": ">" };
const SHOWN: Readonly<Record<Receiver["type"], (body: string) => string>> = {
  webhook: (body) => JSON.parse(body).data.text,
  pagerduty: (body) => JSON.parse(body).payload.summary,
  teams: (body) => JSON.parse(body).attachments[0].content.body[0].inlines[0].text,
  slack: (body) =>
    String(JSON.parse(body).blocks[0].text.text).replace(/&(amp|lt|gt);|[&<>]/g, (each) => ENTITIES[each] ?? ""),
  discord: (body) => decoded(JSON.parse(body).content, /\\([^a-z\d\s])|[*_~`|<>@[\]]/gi),
  email: (body) => body,
};

test.each(RECEIVER_TYPES)("CONFIG-56: a receiver of the type %s shows a text as it is", (type) => {
  for (const summary of TEXTS) {
    const notification = { summary, impact: "END", phase: "opened", at: 0, path: "/" } as Notification;
    const { body } = postOf(notification, { name: "a", type, url: "https://a.example" }, "https://b.example");
    expect(SHOWN[type](body).split(" END")[0]).toBe(summary);
  }
});

const FEDERATION = deployable(federationText(ANSWERS), "federation.yaml");
const READERS: Readonly<Record<string, (text: string) => unknown>> = {
  // systemd.service(5), "Command lines".
  systemd: (text) => decoded(JSON.parse(unitCommand(["/a", text]).slice('"/a" '.length)), /([%$])\1|[%$]/g),
  workerd: (text) => JSON.parse(capnpText(text).replace(/\\./g, (each) => (each === "\\x" ? "\\u00" : each))),
  wrangler: (text) => {
    const { env } = parse(
      renderWranglerToml({ ...FEDERATION, file: text }, { directory: "/", federation: text, build: text }),
    );
    return valueAt(Object.values(env ?? {}), [0, "vars", "MPREG_BUILD"]);
  },
  Prometheus: (text) => {
    const metrics = { counters: [], gauges: [{ name: "a", labels: { b: text }, value: 1 }], histograms: [] };
    const [, label] =
      /\na\{b="((?:[^"\\\n]|\\["\\n])*)"\} 1\n/.exec(exposition([{ shared: {}, metrics: metrics as never }])) ?? [];
    return label?.replace(/\\(.)/g, (_, each: string) => (each === "n" ? "\n" : each));
  },
};

test.each(Object.entries(READERS))("CONFIG-56: %s reads a text as it is", (_, readBack) => {
  expect(TEXTS.map(readBack)).toEqual(TEXTS);
});

test("CONFIG-56: Caddy finds no placeholder in the authority's URL or the account's address", () => {
  const inputs = TEXTS.flatMap((text) => [
    { acme_directory: `https://ca.example/${text}` },
    { email: `${text}@shop.example` },
  ]);
  for (const input of inputs.flatMap((each) => caddySection.safeParse({ enabled: true, ...each }).data ?? [])) {
    const config = orderConfig("shop.example", 1, resolveCaddy(input) as CaddySettings);
    const { ca, email } = valueAt(config, "apps.tls.automation.policies.0.issuers.0".split(".")) as {
      ca: string;
      email?: string;
    };
    expect(ca + email).not.toMatch(/[{}]/);
    expect([ca.replace(/%7[BD]/g, decodeURIComponent), email]).toEqual([input.acme_directory ?? ca, input.email]);
  }
});

test("CONFIG-56: the files that init writes give back what they were given", () => {
  const server = { name: "a", address: "192.0.2.1", key: "k".repeat(32), ...PLACE };
  for (const check of TEXTS.flatMap((text) => checkPathSchema.safeParse(`/${text}/`).data ?? [])) {
    const roster: Roster = { secrets: [check.padEnd(32, "k")], first: "a", ports: [3_000], servers: [server] };
    for (const text of [sitesText({ ...ANSWERS, check }), firstSitesText(ANSWERS.hosts, check, roster)])
      expect(parseSitesFile(text, {}, () => expect.unreachable())).toMatchObject({
        value: { declaration: { services: [{ check: { path: check } }] } },
      });
    expect(parseNodeFile(joinText(roster, server, joinText(roster, server)), {})).toMatchObject({
      value: { settings: { security: { secretKey: roster.secrets[0] } } },
    });
  }
});

test.each([
  ['"DIR/ctl promote"', "1 promote"],
  ["`DIR/ctl promote`", "1 promote"],
  ['"$CMD"', "1 promote"],
  ['"$PROGRAM"', "0 "],
  ['"DIR/my ctl"', "0 "],
  ['"DIR/ctl" "$MPREG_SERVICE"', "1 db"],
  ['"DIR/my ctl" "$MPREG_SERVICE"', "1 db"],
  ['"DIR/ctl -c "a b""', "2 -c a b"],
  ['"true $(DIR/ctl once)"', "1 once"],
])("CONFIG-55: the command %s runs its program once", async (written, called) => {
  const dir = mkdtempSync(`${tmpdir()}/promote-`);
  onTestFinished(() => rmSync(dir, { recursive: true }));
  for (const name of ["ctl", "my ctl"])
    writeFileSync(`${dir}/${name}`, `#!/bin/sh\necho "$# $*" >> ${dir}/calls`, { mode: 0o755 });
  const env = { CMD: `${dir}/ctl promote`, PROGRAM: `${dir}/my ctl`, MPREG_SERVICE: "db" };
  const command = promoteOf(written.replace("DIR", dir)) ?? "false";
  expect(await failureOf(command, env, 20_000, new AbortController().signal)).toBeNull();
  expect(readFileSync(`${dir}/calls`, "utf8")).toBe(`${called}\n`);
});

test("CONFIG-31: metadata keeps the dollar signs of a password, and reports an unfilled variable", () => {
  const read = (metadata: object) => readRegistration(JSON.stringify({ metadata }), {});
  expect(JSON.stringify(read({ password: "pa$$word", price: "$$5" }))).toContain(
    '{"password":"pa$$word","price":"$5"}',
  );
  for (const url of ["http://$DB_HOST/x", "http://%HOST%/x"])
    expect(read({ url })).toMatchObject({ errors: [{ path: "metadata.url" }] });
});

test("a new secret in a join file keeps the user's comment", () => {
  const server = { name: "a", address: "192.0.2.1", key: "k", ...PLACE };
  const roster: Roster = { secrets: ["new"], first: "a", ports: [], servers: [server] };
  const earlier = "security:\n  authentication:\n    secret_key: old # in the vault\n";
  expect(joinText(roster, server, earlier)).toContain("secret_key: new # in the vault");
});
