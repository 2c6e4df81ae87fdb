/** The URL and the secret that each type of receiver needs. */
import { z } from "zod";
import { dotted } from "../../base/config/config-error.ts";
import type { Contradiction } from "../../base/config/read-file.ts";
import { asName, asSecret, tidied } from "../../base/input/text-fields.ts";
import { type Declaration, KEPT_SECRET, type Receiver } from "./declaration.ts";
import { mailServerOf } from "./mail-server.ts";
import { isDeliverable, isMailbox } from "./mailbox.ts";

/** Standard Webhooks asks for a key of at least 24 bytes, which are 32 characters of base64. */
const SIGNING_SECRET = /^(whsec_)?([A-Za-z0-9+/]{4}){8,}([A-Za-z0-9+/]{2}(==)?|[A-Za-z0-9+/]{3}=?)?$/;

const isWebAddress = (text: string): boolean => /^https?:\/\/\S+$/i.test(text) && URL.canParse(text);

export const secretUrlSchema = tidied(asSecret(z.string(), "name", { variables: "strict" }))
  .max(2_048)
  .refine((url) => url === KEPT_SECRET || isWebAddress(url), "a URL that begins with https:// or http://");

export const receiverUrlSchema = tidied(asSecret(z.string()))
  .max(2_048)
  .refine(
    (url) => url === KEPT_SECRET || isWebAddress(url) || /^smtps?:/i.test(url),
    "a URL that begins with https:// or http://, or with smtps:// or smtp:// for email",
  );

export const mailboxSchema = tidied(asName(z.string(), "name", { variables: "lenient", isUnquotable: true }))
  .max(256)
  .refine(isMailbox, "one e-mail address, such as ops@shop.example");

export const SIGNING_SECRET_EXPECTED =
  "a secret of at least 24 bytes in base64, with or without whsec_. Run openssl rand -base64 32";

export function isSigningSecret(secret = ""): boolean {
  return secret === KEPT_SECRET || SIGNING_SECRET.test(secret);
}

/** A backup may contain such an address, so only an apply refuses it. */
export function undeliverable({ notifications = [] }: Declaration): Contradiction[] {
  const expected = "an address such as ops@shop.example, with a host name after the @ and no [, ] or \\ before it";
  return notifications.flatMap(({ from, to = [] }, index) =>
    [from, ...to].flatMap((mailbox, i) => {
      if (mailbox === undefined || isDeliverable(mailbox)) return [];
      const path = ["notifications", index, ...(i === 0 ? ["from"] : ["to", i - 1])];
      return [{ path, expected, message: `${dotted(path)} is no valid e-mail address, expected ${expected}` }];
    }),
  );
}

/** No message contains a URL or a secret. */
export function receiverContradictions(
  { name, type, url, secret, from, to }: Receiver,
  index: number,
): Contradiction[] {
  const found: Contradiction[] = [];
  const expect = (key: string, expected: string): number =>
    found.push({ path: ["notifications", index, key], expected, message: `the receiver ${name} needs ${expected}` });
  if (type !== "pagerduty" && url === undefined) expect("url", "a url");
  const given = url === KEPT_SECRET ? undefined : url;
  if (type === "email") {
    if (given && !mailServerOf(given))
      expect("url", "a url such as smtps://USER:PASSWORD@HOST, or smtp://USER:PASSWORD@HOST:587 for STARTTLS");
    if (!from) expect("from", "the sender's address in from");
    if (!to) expect("to", "the recipients in to");
  } else {
    if (given && /^smtp/i.test(given)) expect("url", "a url that begins with https:// or http://, or type: email");
    if (from || to) expect(from ? "from" : "to", "type: email for from and to");
  }
  if (type === "webhook") {
    if (!isSigningSecret(secret)) expect("secret", SIGNING_SECRET_EXPECTED);
  } else if (type === "pagerduty") {
    if (!/^[!-~]+$/.test(secret ?? "")) expect("secret", "PagerDuty's integration key (the routing_key) as its secret");
  } else if (secret !== undefined) expect("secret", `no secret, because the url of ${type} contains one`);
  return found;
}
