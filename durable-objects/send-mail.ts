/** Sends one notification over SMTP. */
import { createHash } from "node:crypto";
import { once } from "node:events";
import { connect } from "node:net";
import { connect as connectTls } from "node:tls";
import MimeNode from "nodemailer/lib/mime-node";
import SMTPConnection from "nodemailer/lib/smtp-connection";
import type { Mail, Post } from "../hub-core/base/machine/outbox.ts";
import { type MailServer, mailServerOf } from "../hub-core/base/network/mail-server.ts";
import type { PostOutcome } from "../hub-core/sites/notifications/index.ts";
import { isTimeout } from "../lib/checks/response.ts";
import { endpointOf, mayFetch, type Reach } from "../lib/proxy/endpoint.ts";
import { withDeadline } from "./deadline.ts";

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

/** Never rejects. */
export async function sendMail(
  post: Post,
  reach: Reach,
  network: Pick<Fetcher, "connect"> | null,
): Promise<PostOutcome> {
  const { mail } = post;
  const server = mailServerOf(post.url);
  // Unlike `fetch`, a socket may name a bare address.
  if (!mail || !server || !mayFetch(`http://${server.host}`, { ...reach, mayBeBare: true }))
    return { kind: "forbidden" };
  try {
    const refused = await withDeadline(post.timeoutMs, async (signal) => {
      const expired = new Promise<never>((_, reject) => signal.addEventListener("abort", () => reject(signal.reason)));
      // The library's sockets cannot use this network, which alone refuses a name that resolves to a private address.
      const probe = reach.mayBePrivate ? undefined : network?.connect(`${server.host}:${server.port}`);
      probe?.closed.catch(() => undefined);
      await Promise.race([probe?.opened, expired]).finally(() => void probe?.close().catch(() => undefined));
      return submit(server, messageOf(post, mail), expired);
    });
    return replied(250, refused > 0 ? `The server refused ${refused} of the ${mail.to.length} recipients` : "");
  } catch (error) {
    const { responseCode = 0, command = "" } = error as { responseCode?: number; command?: string };
    if (command.startsWith("AUTH") && NO_SUCH_LOGIN.includes(responseCode))
      return replied(responseCode, "The server accepts no password on this port");
    if (responseCode >= 400) return replied(responseCode, ADVICE[command.split(" ")[0] as string] ?? "");
    return { kind: isTimeout(error) ? "timeout" : "unreachable" };
  }
}

function replied(status: number, text: string): PostOutcome {
  return { kind: "answered", status, retryAfterMs: 0, text };
}

function messageOf({ id, body }: Post, { from, to, subject, thread }: Mail): MimeNode {
  const message = new MimeNode("text/plain; charset=utf-8").setContent(body).setHeader({ from, to: [...to], subject });
  const idOf = (text: string): string =>
    `<${createHash("sha256").update(text).digest("hex").slice(0, 32)}@${domainOf(message)}>`;
  // A retry has the same id, so that a mailbox can drop it. RFC 3834 keeps out-of-office replies away.
  return message.setHeader({ "message-id": idOf(id), references: idOf(thread), "auto-submitted": "auto-generated" });
}

function domainOf(message: MimeNode): string {
  return String(message.getEnvelope().from).replace(/.*@/, "");
}

/** Returns the number of recipients that the server has refused, if it has accepted any. */
async function submit(server: MailServer, message: MimeNode, expired: Promise<never>): Promise<number> {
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
    ignoreTLS: tls === "off",
    requireTLS: tls === "starttls" && (login !== null || !endpointOf(`http://${server.host}`).isLoopback),
  });
  const sent = new Promise<number>((resolve, reject) => {
    const unlessFailed = (next: () => void) => (error?: Error | null) => (error ? reject(error) : next());
    const send = (): void =>
      smtp.send(message.getEnvelope(), message.createReadStream(), (error, info) =>
        error ? reject(error) : resolve(info?.rejected.length ?? 0),
      );
    socket.on("error", reject);
    smtp.on("error", reject);
    socket.once(secure ? "secureConnect" : "connect", () =>
      smtp.connect(unlessFailed(() => (login ? smtp.login(login, unlessFailed(send)) : send()))),
    );
  });
  try {
    const refused = await Promise.race([sent, expired]);
    smtp.quit();
    await Promise.race([once(smtp, "end"), expired]).catch(() => undefined);
    return refused;
  } finally {
    smtp.close();
    socket.destroy();
  }
}
