/** Runs one HTTP health check. Redirects are not followed, because that would check a different endpoint. */
import type { CheckOutcome, HttpCheck } from "../../hub-core/base/checks/outcome.ts";
import { type CheckRequest, requestOf } from "../../lib/checks/request.ts";
import { type CheckResponse, isTimeout, readResponse } from "../../lib/checks/response.ts";
import { withDeadline } from "../deadline.ts";
import { USER_AGENT } from "../version.ts";
import { type Connect, faultInNetwork, faultOf } from "./connection-fault.ts";
import { requestOverSocket } from "./socket-request.ts";

/**
 * Never rejects; failures are returned as outcomes. The check's timeout includes diagnosing a failure. `network` is the
 * binding of the private network in which the URL is. Only its `fetch` is used.
 */
export async function httpCheck(
  check: HttpCheck,
  connect: Connect,
  network: Fetcher | null = null,
): Promise<CheckOutcome> {
  const { url, timeoutMs } = check;
  const request = requestOf(check, `${USER_AGENT} mpreg-health-check`);
  const needsSocket = !network && (request.headers.host ?? new URL(url).host) !== new URL(url).host;
  const startedAt = Date.now();
  try {
    return await withDeadline(timeoutMs, async (signal) => {
      // Cloudflare opens no socket to its own addresses. `fetch` reaches them, with the host of the URL.
      const direct = needsSocket ? await requestOverSocket(url, request, connect, signal) : null;
      const response = direct ?? (await fetched(network ?? globalThis, url, request, signal));
      return (await readResponse(response, check, Date.now() - startedAt)).outcome;
    });
  } catch (error) {
    if (isTimeout(error)) return { kind: "timeout" };
    const leftMs = timeoutMs - (Date.now() - startedAt);
    const fault = network ? faultInNetwork(error) : await faultOf({ url, error }, connect, leftMs);
    return { kind: "refused", ...(fault && { fault }) };
  }
}

async function fetched(
  from: Pick<Fetcher, "fetch">,
  url: string,
  request: CheckRequest,
  signal: AbortSignal,
): Promise<CheckResponse> {
  // Without `no-store`, Cloudflare's cache may answer for two hours.
  const { status, headers, body } = await from.fetch(url, {
    ...request,
    signal,
    redirect: "manual",
    cache: "no-store",
  });
  const encoding = headers.get("content-encoding");
  // The runtime decodes exactly these two spellings, and keeps the header.
  return { status, headers, body, encoding: encoding === "gzip" || encoding === "br" ? null : encoding };
}
