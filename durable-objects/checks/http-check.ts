/** Runs one HTTP health check. Redirects are not followed, because that would check a different endpoint. */
import { type BodyFault, type CheckOutcome, MAX_CHECK_BYTES } from "../../hub-core/common/check-outcome.ts";
import type { Check } from "../../hub-core/common/outbox.ts";
import { withDeadline } from "../deadline.ts";
import { USER_AGENT } from "../version.ts";
import { type Connect, faultOf } from "./connection-fault.ts";

/** Never rejects; failures are returned as outcomes. The check's timeout includes diagnosing a failure. */
export async function httpCheck({ url, timeoutMs }: Check, connect: Connect): Promise<CheckOutcome> {
  const startedAt = Date.now();
  try {
    return await withDeadline(timeoutMs, async (signal) => {
      const headers = { "user-agent": `${USER_AGENT} mpreg-health-check` };
      const response = await fetch(url, { signal, redirect: "manual", headers });
      const latencyMs = Date.now() - startedAt;
      const body = await bodyFault(response);
      return { kind: "answered", status: response.status, latencyMs, ...(body && { body }) };
    });
  } catch (error) {
    if (isTimeout(error)) return { kind: "timeout" };
    const leftMs = timeoutMs - (Date.now() - startedAt);
    const fault = await faultOf({ url, error }, connect, leftMs);
    return { kind: "refused", ...(fault && { fault }) };
  }
}

/** Verifies that the response body can be read. The body of an error response is ignored. */
async function bodyFault({ body, headers, status }: Response): Promise<BodyFault | null> {
  if (!body) return null;
  const reader = body.getReader();
  try {
    if (status >= 400) return null;
    for (let bytes = 0; bytes <= MAX_CHECK_BYTES; ) {
      const { done, value } = await reader.read();
      if (done) return null;
      bytes += value.length;
    }
    return headers.has("content-length") ? null : "too_long";
  } catch (error) {
    return isTimeout(error) ? "unfinished" : "broken_off";
  } finally {
    // `cancel` rejects after a failed read.
    reader.cancel().catch(() => undefined);
  }
}

function isTimeout(error: unknown): boolean {
  return error instanceof Error && (error.name === "TimeoutError" || error.name === "AbortError");
}
