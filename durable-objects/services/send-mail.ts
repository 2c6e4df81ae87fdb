/** Sends one notification over SMTP. */

import { createHash } from "node:crypto";
import { once } from "node:events";
import { connect } from "node:net";
import { connect as connectTls } from "node:tls";
import MimeNode from "nodemailer/lib/mime-node";
import SMTPConnection from "nodemailer/lib/smtp-connection";
import type { DurationMs } from "../../hub-core/base/types.ts";
import { type MailServer, mailServerOf } from "../../hub-core/services/declaration/mail-server.ts";
import { mailboxOf } from "../../hub-core/services/declaration/mailbox.ts";
import type { Mail, Post, PostOutcome } from "../../hub-core/services/notifications/index.ts";
import { isTimeout } from "../../lib/checks/response.ts";
import { mayCall } from "../../lib/outgoing-calls.ts";
import { endpointOf, mayFetch, type Reach } from "../../lib/proxy/endpoint.ts";

/** By the refused command. The server's own text is not shown, because it may repeat the login. */
const ADVICE: Readonly<Record<string, string>> = {
  AUTH: "Check the user and the password in the URL",
  STARTTLS: "The server offers no TLS on this port",
  MAIL: "The server refuses the sender. Check from, and whether it needs a login",
  // Postfix delays its objections to the sender until this command.
  RCPT: "The server refuses the recipients, or this sender. Check to, from and the login",
  DATA: "The server refuses the message. Check that the provider has verified the address in from",
};

/** The server lacks the command AUTH, or its mechanisms for passwords (RFC 4954 §4). */
const NO_SUCH_LOGIN = [500, 502, 503, 504];
/** A server would give this reply to an invalid address (RFC 5321 §4.2.2). */
const BAD_MAILBOX = 553;

const CONNECTS_WITHIN_MS: DurationMs = 15_000;
/** The server has the message by then, so another attempt would deliver it twice (RFC 5321 §4.5.3.2.6). */
const CONFIRMS_WITHIN_MS: DurationMs = 600_000;
const QUITS_WITHIN_MS: DurationMs = 1_000;

type Refusal = Readonly<{ recipient?: string | undefined; responseCode?: number | undefined }>;
/** `allow` starts the time again after which `expired` rejects. */
type Deadline = Readonly<{ expired: Promise<never>; allow(ms: DurationMs): void }>;

/** Never rejects. */
export async function sendMail(
  post: Post,
  reach: Reach,
  network: Pick<Fetcher, "connect"> | null,
): Promise<PostOutcome> {
  const { mail } = post;
  const server = mailServerOf(post.url);
  if (server && !mayCall(server.host, reach.calls)) return { kind: "withheld" };
  // Unlike `fetch`, a socket may name a bare address.
  if (!mail || !server || !mayFetch(`http://${server.host}`, { ...reach, mayBeBare: true }))
    return { kind: "forbidden" };
  const { promise: expired, reject } = Promise.withResolvers<never>();
  let clock: ReturnType<typeof setTimeout> | undefined;
  const allow = (ms: DurationMs): void => {
    clearTimeout(clock);
    clock = setTimeout(() => reject(new DOMException("timed out", "TimeoutError")), ms);
  };
  try {
    const valid = mail.to.filter(envelopeAddress);
    if (valid.length === 0 || !envelopeAddress(mail.from))
      return replied(BAD_MAILBOX, `Nothing was sent. Correct the address in ${valid.length === 0 ? "to" : "from"}`);
    allow(Math.min(post.timeoutMs, CONNECTS_WITHIN_MS));
    // The library's sockets cannot use this network, which alone refuses a name that resolves to a private address.
    const probe = reach.mayBePrivate ? undefined : network?.connect(`${server.host}:${server.port}`);
    probe?.closed.catch(() => undefined);
    await Promise.race([probe?.opened, expired]).finally(() => void probe?.close().catch(() => undefined));
    const refusals = await submit(server, messageOf(post, { ...mail, to: valid }), post.timeoutMs, { expired, allow });
    const deferred = mail.to.filter((to) => {
      const address = envelopeAddress(to);
      return refusals.some(({ recipient, responseCode = 0 }) => recipient === address && responseCode < 500);
    });
    const counts = Object.entries({ refused: refusals.length - deferred.length, deferred: deferred.length });
    const text = counts.flatMap(([verb, count]) => (count > 0 ? `${verb} ${count}` : [])).join(" and ");
    const invalid = mail.to.length - valid.length;
    const faults = [text && `The server ${text}`, invalid > 0 && `The address is invalid for ${invalid}`].filter(
      Boolean,
    );
    return replied(250, faults.map((fault) => `${fault} of the ${mail.to.length} recipients`).join(". "), deferred);
  } catch (error) {
    const { responseCode = 0, command = "" } = error as { responseCode?: number; command?: string };
    if (command.startsWith("AUTH") && NO_SUCH_LOGIN.includes(responseCode))
      return replied(responseCode, "The server accepts no password on this port");
    if (responseCode >= 400) return replied(responseCode, ADVICE[command.split(" ")[0] as string] ?? "");
    return { kind: isTimeout(error) ? "timeout" : "unreachable" };
  } finally {
    clearTimeout(clock);
  }
}

function replied(status: number, text: string, deferred: readonly string[] = []): PostOutcome {
  return { kind: "answered", status, retryAfterMs: 0, text, deferred };
}

/** Undefined if the library would leave the mailbox out. */
function envelopeAddress(mailbox: string): string | undefined {
  return new MimeNode().setHeader({ to: mailboxOf(mailbox) }).getEnvelope().to[0];
}

function messageOf({ id, body }: Post, { from, to, subject, thread }: Mail): MimeNode {
  const message = new MimeNode("text/plain; charset=utf-8")
    .setContent(body)
    .setHeader({ from: mailboxOf(from), to: to.map(mailboxOf), subject });
  const idOf = (text: string): string =>
    `<${createHash("sha256").update(text).digest("hex").slice(0, 32)}@${domainOf(message)}>`;
  // A retry has the same id, so that a mailbox can drop it. RFC 3834 keeps out-of-office replies away.
  return message.setHeader({ "message-id": idOf(id), references: idOf(thread), "auto-submitted": "auto-generated" });
}

function domainOf(message: MimeNode): string {
  return String(message.getEnvelope().from).replace(/.*@/, "");
}

/** Returns the recipients that the server has refused, if it has accepted any. */
async function submit(
  server: MailServer,
  message: MimeNode,
  timeoutMs: DurationMs,
  { expired, allow }: Deadline,
): Promise<Refusal[]> {
  const { port, tls, login } = server;
  const host = server.host.replace(/^\[|\]$/g, "");
  const secure = tls === "direct";
  // The library would resolve the name and dial the address, and the runtime would then expect a certificate for that.
  const socket = secure ? connectTls({ host, port }) : connect({ host, port });
  const smtp = new SMTPConnection({
    connection: socket,
    host,
    port,
    secure,
    secured: secure,
    name: domainOf(message),
    connectionTimeout: CONFIRMS_WITHIN_MS,
    greetingTimeout: CONFIRMS_WITHIN_MS,
    ignoreTLS: tls === "off",
    requireTLS: tls === "starttls" && (login !== null || !endpointOf(`http://${server.host}`).isLoopback),
  });
  // Cloudflare can make STARTTLS refuse any given name. Without one, the runtime verifies the host that was dialled.
  Object.assign(smtp, { servername: false });
  const content = message.createReadStream().once("end", () => allow(CONFIRMS_WITHIN_MS));
  const sent = new Promise<Refusal[]>((resolve, reject) => {
    const unlessFailed = (next: () => void) => (error?: Error | null) => (error ? reject(error) : next());
    const send = (): void =>
      smtp.send(message.getEnvelope(), content, (error, info) =>
        error ? reject(error) : resolve(info?.rejectedErrors ?? []),
      );
    socket.on("error", reject);
    smtp.on("error", reject);
    socket.once(secure ? "secureConnect" : "connect", () => {
      allow(timeoutMs);
      smtp.connect(unlessFailed(() => (login ? smtp.login(login, unlessFailed(send)) : send())));
    });
  });
  try {
    const refused = await Promise.race([sent, expired]);
    allow(QUITS_WITHIN_MS);
    smtp.quit();
    await Promise.race([once(smtp, "end"), expired]).catch(() => undefined);
    return refused;
  } finally {
    content.destroy();
    smtp.close();
    socket.destroy();
  }
}
