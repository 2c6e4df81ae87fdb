/** Makes one call to a DNS provider. The hub decides when to call, and when to try again. */

import { DNS_PROVIDERS, type ProviderName } from "../../../hub-core/services/declaration/dns-providers.ts";
import { NOT_CALLED } from "../../../hub-core/services/notifications/responses.ts";
import type { DnsCall, DnsOutcome } from "../../../hub-core/sites/dns/calls.ts";
import { isTimeout } from "../../../lib/checks/response.ts";
import { withDeadline } from "../../../lib/deadline.ts";
import { mayCall } from "../../../lib/outgoing-calls.ts";
import { cloudflare } from "./cloudflare.ts";
import { type DnsAccess, type Provider, type ProviderCall, ProviderError } from "./provider.ts";
import { rfc2136 } from "./rfc2136.ts";
import { webhook } from "./webhook.ts";

export { type DnsAccess, RECORD_TYPES } from "./provider.ts";

const CALLS: Readonly<Record<ProviderName, Provider>> = { cloudflare, rfc2136, webhook };

/** Never rejects. */
export async function callDns(
  { change, ...asked }: Omit<DnsCall, "id"> & Pick<ProviderCall, "followsWildcard">,
  access: DnsAccess,
): Promise<DnsOutcome> {
  const { settings, timeoutMs } = asked;
  const provider = CALLS[settings.provider];
  const label = DNS_PROVIDERS[settings.provider].label(settings);
  try {
    return await withDeadline(timeoutMs, (signal) => {
      const call = { ...asked, ...access, signal };
      return new Promise<DnsOutcome>((resolve, reject) => {
        if (!mayCall(provider.serverOf(call), access.reach.calls))
          return resolve({ kind: "failed", detail: `${label} ${NOT_CALLED}`, isWithheld: true });
        // A socket that is still connecting cannot be aborted.
        signal.addEventListener("abort", () => reject(signal.reason));
        if (change) provider.change(call, change).then(() => resolve({ kind: "changed" }), reject);
        else provider.read(call).then((records) => resolve({ kind: "read", records }), reject);
      });
    });
  } catch (error) {
    const { message, retryAfterMs } =
      error instanceof ProviderError
        ? error
        : new ProviderError(isTimeout(error) ? `did not respond within ${timeoutMs / 1_000} s` : "cannot be reached");
    return { kind: "failed", detail: `${label} ${message}`, ...(retryAfterMs && { retryAfterMs }) };
  }
}
