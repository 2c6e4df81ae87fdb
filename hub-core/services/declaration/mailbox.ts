/** The sender or a recipient of an e-mail. Only this file parses one, so that validation and sending cannot disagree. */

export interface Mailbox {
  /** Empty for a bare address. */
  readonly name: string;
  readonly address: string;
}

const ADDRESS = String.raw`[^\s\p{C}@<>,;:"()]+@[^\s\p{C}@<>,;:"()]+`;
const MAILBOX = new RegExp(String.raw`^(?:${ADDRESS}|(?:"([^\p{C}"]*)" *|([^\p{C}@<>,;:"]*))<(${ADDRESS})>)$`, "u");
const LABEL = String.raw`[\p{L}\p{M}\p{N}_-]+`;
const DELIVERABLE = new RegExp(String.raw`^[^[\]\\]+@(${LABEL}(\.${LABEL})*\.?|\[[\d.]+\])$`, "u");

export function isMailbox(text: string): boolean {
  return MAILBOX.test(text);
}

export function mailboxOf(text: string): Mailbox {
  const [, quoted, plain = "", address = text] = MAILBOX.exec(text) ?? [];
  return { name: quoted?.replace(/\\(.)/g, "$1") ?? plain.trim(), address };
}

/** False if SMTP cannot name the address (RFC 5321 §4.1.2). Stored declarations may have such a mailbox. */
export function isDeliverable(text: string): boolean {
  return DELIVERABLE.test(mailboxOf(text).address);
}
