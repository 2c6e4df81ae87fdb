import { expect, test } from "vitest";
import type { Receiver } from "../declaration/declaration.ts";
import { announced } from "./announce.ts";
import { postOf } from "./formats.ts";
import type { Notification } from "./records.ts";
import { afterAttempt } from "./responses.ts";

const MARKUP = "<!channel> @everyone <at>all</at> [x](https://x.example) *a_b* &amp;\n# fine";
const LINK = "https://edge.example/console/incidents?id=7";

function notification(summary: string, impact = "Nobody notices."): Notification {
  const event = { id: "7", namespace: null, phase: "opened", subject: "web", severity: "warning" } as const;
  const to = { namespace: "default", receiver: "r", stamp: 1 };
  return announced({ ...event, summary, impact, path: "/console/incidents?id=7" }, to, [], 0)[0] as Notification;
}

function posted(type: Receiver["type"], sent = notification(MARKUP)) {
  const post = postOf(sent, { name: "r", type, url: "https://to.example/?thread_id=1" }, "https://edge.example/");
  return { url: post.url, body: JSON.parse(post.body) };
}

test("NOTIFY-7: Slack gets plain text with its three control characters escaped", () => {
  const text =
    "&lt;!channel&gt; @everyone &lt;at&gt;all&lt;/at&gt; [x](https://x.example) *a_b* &amp;amp; # fine Nobody notices.";
  const blocks = [{ text: { type: "plain_text", text } }, { text: { text: `<${LINK}|Open in MPREG>` } }];
  expect(posted("slack").body).toMatchObject({ text, mrkdwn: false, blocks });
});

test("NOTIFY-7: Discord gets escaped Markdown, and may mention nobody", () => {
  const text = String.raw`\<!channel\> \@everyone \<at\>all\</at\> \[x\](https://x.example) \*a\_b\* &amp; \# fine`;
  expect(posted("discord")).toMatchObject({
    url: "https://to.example/?thread_id=1&wait=true",
    body: { content: `${text} Nobody notices.\n<${LINK}>`, allowed_mentions: { parse: [] } },
  });
});

test("NOTIFY-7: Teams gets the text in an element without Markdown", () => {
  const inlines = [{ type: "TextRun", text: `${MARKUP.replace("\n", " ")} Nobody notices.` }];
  expect(posted("teams").body.attachments[0].content.body).toEqual([{ type: "RichTextBlock", inlines }]);
});

test.each(["&", "*", "😀"])("NOTIFY-7: a long text of %s fits each service, and keeps its link", (character) => {
  const long = { ...notification(character.repeat(5_000), character.repeat(5_000)), flaps: 1_000 };
  expect(posted("slack", long).body.blocks[0].text.text.length).toBeLessThanOrEqual(3_000);
  expect(posted("discord", long).body.content).toContain(LINK);
  expect(posted("pagerduty", long).body.payload.summary.length).toBeLessThanOrEqual(1_024);
});

test.each([
  ["webhook", 204, "", "delivered", 1_000],
  ["webhook", 301, "", "pending", 1_000],
  ["webhook", 404, "", "pending", 1_000],
  ["webhook", 410, "", "failed", 1_000],
  ["slack", 404, "no_service", "failed", 1_000],
  ["slack", 500, "rollup_error", "pending", 1_000],
  ["discord", 429, '{"retry_after": 64.57}', "pending", 64_570],
  ["discord", 429, '{"retry_after": 99999999}', "pending", 3_600_000],
  ["teams", 200, "Microsoft Teams endpoint returned HTTP error 429 with ContextId", "pending", 1_000],
  ["teams", 200, "Microsoft Teams endpoint returned HTTP error 413", "failed", 1_000],
  ["pagerduty", 400, "Invalid routing key", "failed", 1_000],
] as const)("NOTIFY-3: after %s answers %i %s, the notification is %s", (type, status, text, state, waitMs) => {
  const result = afterAttempt(notification("a"), type, { kind: "answered", status, retryAfterMs: 0, text });
  expect(result).toMatchObject({ state, waitMs, attempts: 1 });
});

test("NOTIFY-7: PagerDuty gets a notice as a change event, which opens no alert", () => {
  const notice = { ...notification("a"), phase: "notice" } as const;
  const { url, body } = postOf(notice, { name: "pager", type: "pagerduty", secret: "key" }, "https://edge.example");
  expect(url).toBe("https://events.pagerduty.com/v2/change/enqueue");
  expect(Object.keys(JSON.parse(body))).toEqual(["routing_key", "payload", "links"]);
});
