/** Writes a notification in the format of each service, such that its text cannot become markup or a mention. */
import { isoTime } from "../../base/time/iso-time.ts";
import type { DurationMs } from "../../base/types.ts";
import type { Receiver } from "../declaration/declaration.ts";
import type { Notification } from "./records.ts";

/** A request to a receiver. It contains secrets, and must not be logged. */
export interface Post {
  readonly id: string;
  readonly url: string;
  readonly body: string;
  /** If this is set, the runner signs the request as Standard Webhooks specifies. */
  readonly signingSecret: string | null;
  /** If this is set, `url` names an SMTP server, and `body` is the text of an e-mail. */
  readonly mail?: Mail;
  readonly timeoutMs: DurationMs;
}

export interface Mail {
  readonly from: string;
  readonly to: readonly string[];
  readonly subject: string;
  /** Equal for all messages about one event. */
  readonly thread: string;
}

interface Message extends Notification {
  readonly text: string;
  readonly link: string;
}

interface Format {
  /** The least time between two requests that stays within the service's rate limit. */
  readonly gapMs: DurationMs;
  body(message: Message, receiver: Receiver): object | string;
}

/** Standard Webhooks recommends 15 to 30 s. */
export const POST_TIMEOUT_MS: DurationMs = 15_000;
const MAIL_TIMEOUT_DOUBLINGS = 4;
const PAGERDUTY_URL = "https://events.pagerduty.com/v2/enqueue";
const DISCORD_CHARACTERS = 2_000;
const SUPPRESS_EMBEDS = 4;
const LINK_TEXT = "Open in MPREG";
const EVENT_TYPES = {
  opened: "incident.opened",
  worsened: "incident.worsened",
  ended: "incident.ended",
  notice: "notice",
  test: "test",
} as const;

export const FORMATS: Readonly<Record<Receiver["type"], Format>> = {
  webhook: {
    gapMs: 0,
    body: ({ phase, at, eventId, namespace, subject, severity, text, link }) => ({
      type: EVENT_TYPES[phase],
      timestamp: isoTime(at),
      data: { id: eventId, namespace, subject, severity, text, url: link },
    }),
  },
  slack: {
    gapMs: 1_000,
    // A section takes 3,000 characters. Only a text of nothing but ampersands reaches that.
    body: ({ text, link }) => ({
      text: forSlack(text),
      mrkdwn: false,
      unfurl_links: false,
      blocks: [
        { type: "section", text: { type: "plain_text", text: forSlack(text).slice(0, 3_000), emoji: false } },
        { type: "section", text: { type: "mrkdwn", text: `<${forSlack(link)}|${LINK_TEXT}>`, verbatim: true } },
      ],
    }),
  },
  discord: {
    gapMs: 500,
    body: ({ text, link }) => ({
      content: `${forDiscord(text)}\n<${link}>`.slice(0, DISCORD_CHARACTERS),
      allowed_mentions: { parse: [] },
      flags: SUPPRESS_EMBEDS,
    }),
  },
  teams: {
    gapMs: 500,
    body: ({ text, link }) => ({
      type: "message",
      attachments: [
        {
          contentType: "application/vnd.microsoft.card.adaptive",
          content: {
            type: "AdaptiveCard",
            version: "1.2",
            // A TextBlock would interpret Markdown, and a TextRun does not.
            body: [{ type: "RichTextBlock", inlines: [{ type: "TextRun", text }] }],
            actions: [{ type: "Action.OpenUrl", title: LINK_TEXT, url: link }],
          },
        },
      ],
    }),
  },
  email: {
    gapMs: 1_000,
    body: ({ text, link, at }) => `${text}\n\n${isoTime(at)}\n${LINK_TEXT}: ${link}\n`,
  },
  pagerduty: {
    gapMs: 0,
    // Two sentences stay below the 1,024 characters of a summary.
    body({ phase, at, eventId, namespace, subject, severity, text, link }, { secret }) {
      const payload = { summary: text, source: subject, timestamp: isoTime(at) };
      const change = { routing_key: secret, payload, links: [{ href: link, text: LINK_TEXT }] };
      // A notice has no end, so an alert for it would stay open. It is sent as a change event.
      if (phase === "notice") return change;
      return {
        ...change,
        event_action: phase === "ended" ? "resolve" : "trigger",
        dedup_key: `${eventId}/${namespace}`.slice(0, 255),
        payload: { ...payload, severity, group: namespace },
        client: "MPREG",
        client_url: link,
      };
    },
  },
};

/** `address` is the URL of the sending hub's edge. */
export function postOf(notification: Notification, receiver: Receiver, address: string): Post {
  const { id, summary, impact, flaps, path } = notification;
  const since = flaps ? ` It failed ${flaps} more ${flaps === 1 ? "time" : "times"} since the last message.` : "";
  const message = { ...notification, text: `${summary} ${impact}${since}`, link: address.replace(/\/+$/, "") + path };
  const body = FORMATS[receiver.type].body(message, receiver);
  if (typeof body === "string") {
    const { url = "", from = "", to = [] } = receiver;
    const mail = { from, to, subject: `[MPREG] ${summary}`, thread: notification.eventId };
    // Some servers delay their replies on purpose.
    const timeoutMs = POST_TIMEOUT_MS * 2 ** Math.min(notification.unanswered, MAIL_TIMEOUT_DOUBLINGS);
    return { id, url, body, mail, signingSecret: null, timeoutMs };
  }
  const url = new URL(receiver.url ?? PAGERDUTY_URL);
  if (receiver.type === "pagerduty" && notification.phase === "notice")
    url.pathname = url.pathname.replace(/\/enqueue\/?$/, "/change/enqueue");
  // Without this, Discord reports success before it has stored the message.
  if (receiver.type === "discord") url.searchParams.set("wait", "true");
  return {
    id,
    url: url.href,
    body: JSON.stringify(body),
    signingSecret: receiver.type === "webhook" ? (receiver.secret ?? null) : null,
    timeoutMs: POST_TIMEOUT_MS,
  };
}

function forSlack(text: string): string {
  return text.replaceAll("&", "&amp;").replaceAll("<", "&lt;").replaceAll(">", "&gt;");
}

function forDiscord(text: string): string {
  return text.replace(/[\\*_~`|<>#@[\]]|^-/g, "\\$&");
}
