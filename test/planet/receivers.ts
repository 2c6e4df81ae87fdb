/** One server that plays the five services. It refuses what their references say that they refuse. */
import { once } from "node:events";
import { createServer, type IncomingMessage } from "node:http";
import type { AddressInfo } from "node:net";
import { text as textOf } from "node:stream/consumers";
import { Webhook } from "standardwebhooks";
import { z } from "zod";
import { RECEIVER_TYPES, type Receiver } from "../../hub-core/services/declaration/declaration.ts";

export const HTTP_TYPES = RECEIVER_TYPES.filter((type) => type !== "email");

type Type = (typeof HTTP_TYPES)[number];
type Answer = readonly [status: number, body: string, headers?: Record<string, string>];

interface Service {
  /** The number of requests that it takes within a number of milliseconds. */
  readonly rate: readonly [requests: number, withinMs: number];
  readonly accepted: Answer;
  readonly invalid: Answer;
  readonly limited: Answer;
  readonly revoked: Answer;
  /** Returns the text that a person would read. Throws if the service would refuse the request. */
  read(body: string, request: IncomingMessage): string;
}

export interface Received {
  readonly type: Type;
  readonly text: string;
  readonly body: string;
  readonly at: number;
}

/** Every URL and secret contains this. */
export const TOKEN = "neverprinted";
const SIGNING_SECRET = `whsec_${TOKEN.repeat(3)}`;
const ROUTING_KEY = TOKEN.padEnd(32, "0");

const slackText = z.string().min(1).max(3_000);
const slackMessage = z.object({
  text: z.string().max(40_000),
  blocks: z
    .array(
      z.object({
        type: z.literal("section"),
        text: z.object({ type: z.enum(["plain_text", "mrkdwn"]), text: slackText }),
      }),
    )
    .max(50),
});
const discordMessage = z.object({
  content: z.string().min(1).max(2_000),
  allowed_mentions: z.object({ parse: z.array(z.enum(["roles", "users", "everyone"])) }),
});
const textRuns = z.array(z.object({ type: z.literal("TextRun"), text: z.string() }));
const card = z.object({
  type: z.literal("AdaptiveCard"),
  version: z.enum(["1.2", "1.3", "1.4", "1.5"]),
  body: z.tuple([z.object({ type: z.literal("RichTextBlock"), inlines: textRuns })]),
});
const teamsMessage = z.object({
  type: z.literal("message"),
  attachments: z.tuple([
    z.object({ contentType: z.literal("application/vnd.microsoft.card.adaptive"), content: card }),
  ]),
});
const pagerDutyEvent = z.object({
  routing_key: z.literal(ROUTING_KEY),
  event_action: z.enum(["trigger", "acknowledge", "resolve"]),
  dedup_key: z.string().max(255),
  payload: z.object({
    summary: z.string().min(1).max(1_024),
    source: z.string().min(1),
    severity: z.enum(["critical", "error", "warning", "info"]),
    timestamp: z.iso.datetime(),
  }),
});
const pagerDutyChange = z.object({
  routing_key: z.literal(ROUTING_KEY),
  payload: pagerDutyEvent.shape.payload.omit({ severity: true }),
});

const SERVICES: Readonly<Record<Type, Service>> = {
  webhook: {
    rate: [100, 1_000],
    accepted: [204, ""],
    invalid: [400, "invalid signature"],
    limited: [503, "", { "retry-after": "1" }],
    revoked: [410, `Cannot POST /webhook/${TOKEN}`],
    read(body, { headers }) {
      const event = new Webhook(SIGNING_SECRET).verify(body, headers as Record<string, string>);
      return z.object({ type: z.string(), data: z.object({ text: z.string() }) }).parse(event).data.text;
    },
  },
  slack: {
    rate: [1, 1_000],
    accepted: [200, "ok"],
    invalid: [400, "invalid_payload"],
    limited: [429, "rate_limited", { "retry-after": "1" }],
    revoked: [404, "no_service"],
    read: (body) => slackMessage.parse(JSON.parse(body)).text,
  },
  discord: {
    rate: [5, 2_000],
    accepted: [200, '{"id": "1"}'],
    invalid: [400, '{"message": "Invalid Form Body", "code": 50035}'],
    limited: [429, '{"message": "You are being rate limited.", "retry_after": 1.2, "global": false}'],
    revoked: [404, '{"message": "Unknown Webhook", "code": 10015}'],
    read: (body) => discordMessage.parse(JSON.parse(body)).content,
  },
  teams: {
    rate: [4, 1_000],
    accepted: [202, ""],
    invalid: [400, "Bad payload"],
    limited: [200, "Microsoft Teams endpoint returned HTTP error 429"],
    revoked: [401, '{"error": {"code": "AuthorizationFailed"}}'],
    read(body) {
      const [{ content }] = teamsMessage.parse(JSON.parse(z.string().max(28_000).parse(body))).attachments;
      return content.body[0].inlines.map(({ text }) => text).join("");
    },
  },
  pagerduty: {
    rate: [120, 60_000],
    accepted: [202, '{"status": "success"}'],
    invalid: [400, '{"status": "invalid event"}'],
    limited: [429, '{"status": "throttle exceeded"}'],
    revoked: [400, "Invalid routing key"],
    read: (body, { url }) =>
      (url?.endsWith("/change/enqueue") ? pagerDutyChange : pagerDutyEvent).parse(JSON.parse(body)).payload.summary,
  },
};

export class Receivers {
  readonly received: Received[] = [];
  /** The services that have refused a request, once for each refusal. */
  readonly refusals: Type[] = [];
  /** While this is set, every request gets that answer. */
  refuses: "limited" | "revoked" | null = null;
  readonly #server = createServer(async (request, response) => {
    const [status, body, headers] = this.#answer(request, await textOf(request));
    response.writeHead(status, headers).end(body);
  });

  /** Returns the `notifications` of a sites file. */
  async start(): Promise<Receiver[]> {
    await once(this.#server.listen(0, "127.0.0.1"), "listening");
    const { port } = this.#server.address() as AddressInfo;
    const secrets: Partial<Record<Type, string>> = { webhook: SIGNING_SECRET, pagerduty: ROUTING_KEY };
    const urlOf = (type: Type): string =>
      `http://127.0.0.1:${port}/${type}/${TOKEN}${type === "pagerduty" ? "/v2/enqueue" : ""}`;
    return HTTP_TYPES.map((type) => ({ name: type, type, url: urlOf(type), secret: secrets[type] }));
  }

  stop(): void {
    this.#server.close().closeAllConnections();
  }

  #answer(request: IncomingMessage, body: string): Answer {
    const type = request.url?.split("/")[1] as Type;
    const service = SERVICES[type];
    const [most, withinMs] = service.rate;
    const at = Date.now();
    const recent = this.received.filter((each) => each.type === type && at - each.at < withinMs);
    let refusal: Receivers["refuses"] | "invalid" = this.refuses ?? (recent.length >= most ? "limited" : null);
    try {
      z.literal("application/json").parse(request.headers["content-type"]);
      if (!refusal) this.received.push({ type, text: service.read(body, request), body, at });
    } catch {
      refusal = "invalid";
    }
    if (refusal) this.refusals.push(type);
    return service[refusal ?? "accepted"];
  }
}
