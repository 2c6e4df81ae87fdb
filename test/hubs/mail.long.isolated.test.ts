/** Sends e-mail from the real runtime to an SMTP server whose certificate has a name and no address. */
import { once } from "node:events";
import { mkdtemp, rm } from "node:fs/promises";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import * as fc from "fast-check";
import type { Miniflare } from "miniflare";
import addressparser from "nodemailer/lib/addressparser";
import { SMTPServer, type SMTPServerOptions } from "smtp-server";
import { afterAll, beforeAll, expect, onTestFinished, test } from "vitest";
import { mailboxSchema } from "../../hub-core/services/declaration/receivers.ts";
import { postOf } from "../../hub-core/services/notifications/formats.ts";
import type { Notification } from "../../hub-core/services/notifications/records.ts";
import { afterAttempt, type PostOutcome } from "../../hub-core/services/notifications/responses.ts";
import { bundleWorker } from "../../infra/base/runtime/bundle.ts";
import { loadPlatformSettings } from "../../infra/base/runtime/platform-settings.ts";
import { awkward } from "../text/fields.ts";
import { type Certificate, CertificateAuthority, selfSigned } from "./certificates.ts";

const LOGIN = "me@shop.example:p/a#s@s";
const TO = ["ops@shop.example", "boss@shop.example"];
const SENT = {
  id: "1",
  eventId: "e",
  phase: "opened",
  at: 0,
  summary: "web is down.\r\nBcc: x@shop.example",
  impact: "Zürich\n.\nis next",
  path: "/console",
  attempts: 0,
  unanswered: 0,
} as Notification;

let directory: string;
let runtime: Miniflare;
let authority: CertificateAuthority;
let named: Certificate;

beforeAll(async () => {
  directory = await mkdtemp(join(tmpdir(), "mpreg-mail-"));
  authority = await CertificateAuthority.create(directory);
  named = await authority.issue("mail", { hosts: ["localhost"] });
  const bundle = await bundleWorker(directory, join(import.meta.dirname, "mail-worker.ts"));
  const { compatibilityDate, compatibilityFlags } = await loadPlatformSettings();
  // The variable must be set before the runtime's module is loaded.
  process.env.NODE_EXTRA_CA_CERTS = authority.file;
  process.env.MINIFLARE_WORKERD_AUTOGATES = "workerd-autogate-starttls-reject-expected-server-hostname";
  const { convertV4MiniflareOptions, Miniflare } = await import("miniflare");
  runtime = new Miniflare(
    convertV4MiniflareOptions({
      modules: true,
      scriptPath: bundle.file,
      modulesRoot: directory,
      cf: false,
      serviceBindings: { open: { network: { allow: ["private"] } }, closed: { network: { allow: ["public"] } } },
      compatibilityDate,
      compatibilityFlags: [...compatibilityFlags],
    }),
  );
  await runtime.ready;
}, 60_000);

afterAll(async () => {
  await runtime?.dispose();
  await rm(directory, { recursive: true, force: true });
});

const refusal = (responseCode: number): Error => Object.assign(new Error(`not for ${LOGIN}`), { responseCode });

async function send(
  options: SMTPServerOptions,
  { login = `${LOGIN}@`, query = "", path = "/", timeoutMs = 15_000, to = TO, phase = SENT.phase } = {},
) {
  const received: { secure: boolean; to: string[]; raw: string }[] = [];
  let logins = 0;
  const server = new SMTPServer({
    ...named,
    disableReverseLookup: true,
    closeTimeout: 1,
    onAuth({ username, password }, _, done) {
      logins += 1;
      done(`${username}:${password}` === LOGIN ? null : refusal(535), { user: username });
    },
    async onData(stream, { secure, envelope }, done) {
      received.push({ secure, to: envelope.rcptTo.map(({ address }) => address), raw: await text(stream) });
      done();
    },
    ...options,
  }).on("error", () => undefined);
  await once(server.listen(0, "127.0.0.1"), "listening");
  onTestFinished(() => server.close());
  const url = `smtp${options.secure ? "s" : ""}://${login}localhost:${(server.server.address() as AddressInfo).port}${query}`;
  const post = postOf(
    SENT,
    { name: "team", type: "email", url, from: "MPREG <mpreg@shop.example>", to },
    "https://edge.example",
  );
  const response = await runtime.dispatchFetch(`http://worker${path}`, {
    method: "POST",
    body: JSON.stringify({ ...post, timeoutMs }),
  });
  const { state, detail } = afterAttempt({ ...SENT, phase }, "email", (await response.json()) as PostOutcome);
  return { state, detail, received, logins };
}

const WAYS = [
  ["direct TLS", true],
  ["STARTTLS", false],
] as const;

test.each(WAYS)("a message arrives over %s, and its text stays text", async (_, secure) => {
  const sent = await send({ secure });
  expect(sent).toMatchObject({ state: "delivered", detail: "SMTP 250", received: [{ secure: true, to: TO }] });
  const [head, body] = sent.received[0]?.raw.split("\r\n\r\n") ?? [];
  expect(head).toMatch(/^Subject: \[MPREG\] web is down/m);
  expect(head).not.toMatch(/^Bcc/im);
  expect(body).toContain("Z=C3=BCrich\r\n.\r\nis next");
});

test.each(WAYS)("over %s, a server with a wrong certificate gets no password", async (_, secure) => {
  for (const wrong of [await authority.issue("other", { hosts: ["other.example"] }), await selfSigned()])
    expect(await send({ secure, ...wrong })).toMatchObject({
      state: "pending",
      detail: expect.stringContaining("certificate"),
      logins: 0,
    });
});

test("a server without TLS gets no password, and a relay needs neither", async () => {
  const plain = { disabledCommands: ["STARTTLS"], allowInsecureAuth: true };
  expect(await send(plain)).toMatchObject({ state: "failed", detail: expect.stringContaining("no TLS"), logins: 0 });
  const relayed = await send({ authOptional: true }, { login: "", query: "?tls=off" });
  expect(relayed).toMatchObject({ state: "delivered", received: [{ secure: false }] });
});

test("only a temporary refusal is retried, and none shows the server's text", async () => {
  expect(await send({}, { login: "me:wrong@" })).toMatchObject({
    state: "failed",
    detail: "SMTP 535. Check the user and the password in the URL",
  });
  expect((await send({ authMethods: ["XOAUTH2"] })).detail).toContain("no password");
  expect(await send({ onData: (stream, _, done) => void text(stream).then(() => done(refusal(554))) })).toMatchObject({
    state: "failed",
    detail: expect.stringContaining("verified"),
  });
  expect(await send({ onRcptTo: (_, __, done) => done(refusal(451)) })).toMatchObject({ state: "pending" });
  expect(
    await send({ onRcptTo: ({ address }, _, done) => done(address === TO[0] ? null : refusal(550)) }),
  ).toMatchObject({ state: "delivered", detail: "SMTP 250. The server refused 1 of the 2 recipients" });
});

test("CONFIG-56: every accepted recipient gets the message under its name", async () => {
  const names = [
    "On call (EU",
    "a\\",
    "US$ [x",
    ...(await fc.sample(awkward, { numRuns: 100 })).map((text) => `a${text}z`),
  ];
  const accepted = names
    .map((name, i) => ({ name, address: `o'$+${i}@shop.example` }))
    .filter(({ name, address }) => mailboxSchema.safeParse(`${name} <${address}>`).success);
  const { received } = await send({}, { to: accepted.map(({ name, address }) => `${name} <${address}>`) });
  expect(received[0]?.to).toEqual(accepted.map(({ address }) => address));
  const shown = addressparser(/^To:(.*)/m.exec(received[0]?.raw.replace(/\r\n(?=[ \t])/g, "") ?? "")?.[1] ?? "");
  expect(shown).toEqual(expect.arrayContaining(accepted.filter(({ name }) => /^[ -~]+$/.test(name))));
});

test("a stored address that is invalid is reported and fails a test, and the others get the message", async () => {
  const broken = "ops@[shop.example";
  expect(await send({}, { to: [...TO, broken], phase: "test" })).toMatchObject({
    state: "failed",
    detail: "SMTP 250. The address is invalid for 1 of the 3 recipients",
    received: [{ to: TO }],
  });
  expect(await send({}, { to: [broken] })).toMatchObject({ state: "failed", logins: 0 });
});

test("a silent server times out, and a private one needs proxy.private_endpoints", async () => {
  expect((await send({ onConnect: () => undefined }, { timeoutMs: 300 })).detail).toMatch(/in time.*587/);
  expect(await send({}, { path: "/public" })).toMatchObject({
    detail: expect.stringContaining("private_endpoints"),
    logins: 0,
  });
});

test("a server that has the message may confirm it after the timeout", async () => {
  const onData: SMTPServerOptions["onData"] = (stream, _, done) =>
    void text(stream).then(() => setTimeout(done, 4_100));
  const sent = await send({ onData, authOptional: true }, { login: "", query: "?tls=off", timeoutMs: 4_000 });
  expect(sent.state).toBe("delivered");
}, 30_000);

test("a node's network decides about the address behind a name", async () => {
  expect(await send({ secure: true }, { path: "/open" })).toMatchObject({ state: "delivered" });
  expect(await send({ secure: true }, { path: "/closed" })).toMatchObject({ state: "pending", logins: 0 });
});
