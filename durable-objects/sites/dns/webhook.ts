/** A receiver of the user's own, for all other DNS providers. Its requests are signed like notifications. */
import { z } from "zod";
import { recordValue } from "../../../hub-core/services/declaration/dns-values.ts";
import { sendPost } from "../../services/send-post.ts";
import {
  LIMITED_FOR_MS,
  PRIVATE_ADDRESS,
  type Provider,
  type ProviderCall,
  ProviderError,
  RECORD_TYPES,
} from "./provider.ts";

const RESPONSE_BYTES = 32_768;
const value = z.string().refine((text) => recordValue(text) !== null);
const listSchema = z.object({
  records: z.array(z.object({ type: z.enum(RECORD_TYPES), value, ttl: z.int32().min(0).optional() })).nullable(),
});

export const webhook: Provider = {
  serverOf: ({ settings }) => new URL(settings.url ?? "").hostname,
  async read(call) {
    const text = await post(call, "dns.read", {});
    if (!text.includes('"records"')) return null;
    const declared = Math.ceil(call.settings.ttl_ms / 1_000);
    try {
      return (
        listSchema.parse(JSON.parse(text)).records?.map((each) => ({ ...each, ttl: each.ttl ?? declared })) ?? null
      );
    } catch {
      throw new ProviderError('sent an invalid list, expected {"records": [{"type": "A", "value": "192.0.2.1"}]}');
    }
  },

  async change(call, { keep, add, reason }) {
    await post(call, "dns.set", {
      records: [...keep, ...add].map(({ type, value, ttl }) => ({ type, value, ttl })),
      reason,
    });
  },
};

async function post(
  { settings, host, timeoutMs, reach, env }: ProviderCall,
  type: string,
  data: object,
): Promise<string> {
  const body = JSON.stringify({ type, timestamp: new Date().toISOString(), data: { host, ...data } });
  const { url = "", secret: signingSecret = "" } = settings;
  const request = { id: `dns-${crypto.randomUUID()}`, url, body, signingSecret, timeoutMs };
  const outcome = await sendPost(request, reach, env.CLUSTERS ?? null, RESPONSE_BYTES);
  if (outcome.kind === "forbidden")
    throw new ProviderError(reach.mayBeBare ? PRIVATE_ADDRESS : "needs a public host name");
  if (outcome.kind !== "answered") throw new ProviderError("cannot be reached");
  const { status, retryAfterMs, text } = outcome;
  if (status >= 200 && status < 300) return text;
  // The text is withheld, because error pages often repeat the URL.
  throw new ProviderError(
    `responded to ${type} with ${status}`,
    status === 429 ? retryAfterMs || LIMITED_FOR_MS : undefined,
  );
}
