/** Gives each recipient whom a mail server defers a queue of its own, so that the others neither wait nor get a message twice. */
import { hash32 } from "../../base/random.ts";
import { mailboxOf } from "../declaration/mailbox.ts";
import type { Notification } from "./records.ts";

/** A queue belongs to the address, so it outlasts a change of the display name or the letter case. */
function suffixFor(recipient: string): string {
  return `/${hash32(mailboxOf(recipient).address.trim().toLowerCase(), 1).toString(16)}`;
}

/** The end of an id that names one recipient. It is empty if the notification is for all. */
export const recipientIn = (id: string): string => id.replace(/^[^/]*/, "");

export function deferredFor(recipient: string, result: Notification): Notification {
  return { ...result, id: result.id + suffixFor(recipient), state: "pending", detail: "a recipient was deferred" };
}

/** `behind` are the recipients who must first get an earlier message. `all` are the receiver's notifications. */
export function recipientsOf(
  { id, phase }: Notification,
  declared: readonly string[],
  all: readonly Notification[],
): { readonly to: string[]; readonly behind: readonly string[] } {
  if (recipientIn(id)) return { to: declared.filter((each) => id.endsWith(suffixFor(each))), behind: [] };
  const waiting = new Set(all.flatMap((each) => (each.state === "pending" ? recipientIn(each.id) : [])));
  const behind = declared.filter((each) => waiting.has(suffixFor(each)));
  if (phase === "test" || behind.length === declared.length) return { to: [...declared], behind: [] };
  return { to: declared.filter((each) => !behind.includes(each)), behind };
}
