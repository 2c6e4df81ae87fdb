/** A check from outside, which reaches a site as its visitors do. Hubs, their runners and site Workers share these rules. */

import type { Validity } from "../../base/time/certificate-expiry.ts";
import type { DurationMs } from "../../base/types.ts";
import type { OUTSIDE_STATES } from "../../services/declaration/observed.ts";

/** A site Worker answers a request with this header itself, and repeats the header. */
export const OUTSIDE_HEADER = "x-mpreg-outside-check";
export const OUTSIDE_HEADERS = { [OUTSIDE_HEADER]: "1", "cache-control": "no-cache" } as const;
/** The query keeps a cache in front of the site from answering with the home page. */
export const OUTSIDE_PATH = "/?mpreg-outside-check";
export const OUTSIDE_TIMEOUT_MS: DurationMs = 5_000;

export interface OutsideCheck {
  /** The scheme, host and port. */
  readonly url: string;
  /** If this is set, the URL is an endpoint. The runner only reads its certificate for this name, and sends no request. */
  readonly certificateOf?: string;
  /** If this is set, only this address is visited, whatever DNS says. The result repeats the token. */
  readonly at?: { readonly address: string; readonly token: number; readonly timeoutMs: DurationMs };
}

export interface OutsideResult {
  readonly address: string;
  readonly state: (typeof OUTSIDE_STATES)[number];
  readonly detail: string;
  readonly certificate: Validity | null;
}

/** A firewall's challenge or a sign-in page may stop the check and still let visitors pass. */
export function judgeOutside(status: number, hasHeader: boolean): Pick<OutsideResult, "state" | "detail"> {
  if (hasHeader) return { state: "served", detail: "" };
  if (status >= 500) return { state: "failing", detail: `HTTP ${status}` };
  return { state: "other", detail: `HTTP ${status} from something other than the site` };
}
