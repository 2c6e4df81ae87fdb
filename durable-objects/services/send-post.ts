/** Sends one notification. Redirects are not followed, because they could lead to a private address. */

import type { Post, PostOutcome } from "../../hub-core/services/notifications/index.ts";
import { isTimeout, readResponse } from "../../lib/checks/response.ts";
import { withDeadline } from "../../lib/deadline.ts";
import { parseRetryAfter } from "../../lib/http/retry-after.ts";
import { mayCall } from "../../lib/outgoing-calls.ts";
import { mayFetch, type Reach } from "../../lib/proxy/endpoint.ts";
import { USER_AGENT } from "../../lib/version.ts";

const TEXT_BYTES = 1_024;

/** Never rejects. `network` is the one through which the proxy reaches clusters, or null for the global `fetch`. */
export async function sendPost(
  post: Post,
  reach: Reach,
  network: Pick<Fetcher, "fetch"> | null,
  textBytes = TEXT_BYTES,
): Promise<PostOutcome> {
  const { origin, hostname, pathname, search, username, password } = new URL(post.url);
  if (!mayCall(hostname, reach.calls)) return { kind: "withheld" };
  if (!mayFetch(origin, reach)) return { kind: "forbidden" };
  try {
    return await withDeadline(post.timeoutMs, async (signal) => {
      const headers = {
        "content-type": "application/json",
        "user-agent": USER_AGENT,
        ...((username || password) && { authorization: `Basic ${btoa(unescape(`${username}:${password}`))}` }),
        ...(post.signingSecret !== null && (await signed(post, post.signingSecret))),
      };
      const init = { method: "POST", headers, body: post.body, redirect: "manual", signal } as const;
      const url = origin + pathname + search;
      const { status, headers: given, body } = await (network ? network.fetch(url, init) : fetch(url, init));
      const { bytes } = await readResponse({ status, headers: given, body, encoding: null }, post, 0, true);
      const text = new TextDecoder().decode(bytes?.subarray(0, textBytes)).trim();
      return { kind: "answered", status, retryAfterMs: parseRetryAfter(given.get("retry-after")), text };
    });
  } catch (error) {
    return { kind: isTimeout(error) ? "timeout" : "unreachable" };
  }
}

/** The headers of Standard Webhooks. The timestamp is that of the attempt, because receivers refuse old ones. */
async function signed({ id, body }: Post, secret: string): Promise<Record<string, string>> {
  const timestamp = String(Math.floor(Date.now() / 1_000));
  const bytes = Uint8Array.fromBase64(secret.replace(/^whsec_/, ""));
  const key = await crypto.subtle.importKey("raw", bytes, { name: "HMAC", hash: "SHA-256" }, false, ["sign"]);
  const signature = await crypto.subtle.sign("HMAC", key, new TextEncoder().encode(`${id}.${timestamp}.${body}`));
  return {
    "webhook-id": id,
    "webhook-timestamp": timestamp,
    "webhook-signature": `v1,${new Uint8Array(signature).toBase64()}`,
  };
}
