/** Decides from a receiver's response whether a notification is delivered, refused for good, or tried again. */
import { type Backoff, delayOf } from "../../base/time/backoff.ts";
import type { DurationMs } from "../../base/types.ts";
import type { Receiver } from "../declaration/declaration.ts";
import type { Notification } from "./records.ts";

export type PostOutcome =
  /** `text` is the start of the body, or advice about an SMTP reply. `retryAfterMs` is 0 without that header. */
  | {
      readonly kind: "answered";
      readonly status: number;
      readonly retryAfterMs: DurationMs;
      readonly text: string;
      /** The recipients whom a mail server has put off, while it accepted others. */
      readonly deferred?: readonly string[];
    }
  | { readonly kind: keyof typeof UNANSWERED };

/** Completes a sentence about a receiver or a DNS provider. */
export const NOT_CALLED =
  "was not called, because this federation runs locally. To allow real calls, start it with MPREG_OUTGOING_CALLS=all";

export const UNANSWERED = {
  timeout: "the receiver did not respond in time",
  unreachable:
    "cannot connect to the receiver. Check its host name, port and certificate, and whether its address is private",
  forbidden: "the address is private or a bare IP address. Private addresses require proxy.private_endpoints",
  withheld: `the receiver ${NOT_CALLED}`,
  outdated: "the sending hub does not have the newest sites file yet",
} as const;

const BLOCKED_PORTS = ". Many hosting providers block the ports 25 and 465, so try smtp:// with 587 or 2525";
const RETRY: Backoff = { firstMs: 1_000, longestMs: 60_000 };
const LONGEST_RETRY_AFTER_MS: DurationMs = 3_600_000;

export function afterAttempt(sent: Notification, type: Receiver["type"], outcome: PostOutcome): Notification {
  const tried = { ...sent, attempts: sent.attempts + 1, waitMs: delayOf(RETRY, sent.attempts) };
  // Somebody waits for the result of a test.
  const unlessFinal = sent.phase === "test" ? "failed" : "pending";
  // A retry would deliver an old message to real people after a restart that allows the call.
  if (outcome.kind === "withheld") return { ...tried, state: "failed", detail: UNANSWERED.withheld };
  if (outcome.kind !== "answered") {
    const detail = UNANSWERED[outcome.kind] + (type === "email" && outcome.kind === "timeout" ? BLOCKED_PORTS : "");
    return { ...tried, state: unlessFinal, unanswered: sent.unanswered + 1, detail };
  }
  const { text, retryAfterMs } = outcome;
  if (type === "email") {
    // In SMTP, 4xx is temporary and 5xx is final (RFC 5321 §4.2.1).
    // After 250, a text means that a recipient was left out, and a test must reach all.
    const isAccepted = outcome.status < 300 && !(sent.phase === "test" && (text || outcome.deferred?.length));
    const state = isAccepted ? "delivered" : outcome.status < 500 ? unlessFinal : "failed";
    return { ...tried, state, detail: `SMTP ${outcome.status}${text && `. ${text}`}` };
  }
  // The older connectors of Teams report errors in the body of a 200.
  const status = Number((type === "teams" && /returned HTTP error (\d{3})/i.exec(text)?.[1]) || outcome.status);
  if (status >= 200 && status < 300) return { ...tried, state: "delivered", detail: `status ${status}` };
  // Other bodies are not shown, because error pages often repeat the secret URL.
  const code = type === "slack" && /^[a-z]{1,16}(_[a-z]{1,16}){1,5}$/.test(text) ? ` ${text}` : "";
  const askedMs = Math.max(retryAfterMs, type === "discord" ? discordWaitMs(text) : 0);
  return {
    ...tried,
    state: isFinal(type, status) ? "failed" : unlessFinal,
    waitMs: Math.ceil(Math.min(Math.max(tried.waitMs, askedMs), LONGEST_RETRY_AFTER_MS)),
    detail: `status ${status}${code}${adviceFor(status)}`,
  };
}

/** A proxy in front of a team's own webhook may answer 404 or 403 while the application is down. */
function isFinal(type: Receiver["type"], status: number): boolean {
  if (type === "webhook") return [400, 410, 413, 422].includes(status);
  return status < 500 && status !== 408 && status !== 429;
}

function discordWaitMs(text: string): DurationMs {
  return 1_000 * Number(/"retry_after":\s*(\d+(\.\d+)?)/.exec(text)?.[1] ?? 0);
}

function adviceFor(status: number): string {
  if (status < 400) return ". Redirects are not followed, so give the final URL";
  if (status === 429) return ". The receiver limits the rate";
  return status < 500 ? ". Check the receiver's URL and secret" : "";
}
