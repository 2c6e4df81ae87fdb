/** A CDN in front of a cluster may ignore a check's `Cache-Control`, and repeat an old 200 after the cluster has died. */
import { checkOptionsOf } from "../../hub-core/base/checks/options.ts";
import { type CheckOutcome, type HttpCheck, statusPasses } from "../../hub-core/base/checks/outcome.ts";
import { isStored, type ResponseHeaders } from "../paths/relays.ts";

/** A response of this age still shows that the cluster works. Some proxies cache every page for a second. */
const RECENT_SECONDS = 5;
/** From this status on, a proxy reports that the server behind it has failed. */
const FIRST_GATEWAY_STATUS = 502;
/** A signed URL, a firewall or a strict server may refuse an unknown parameter. That says nothing about health. */
const REFUSALS_OF_QUERY = [400, 401, 403, 422];

export interface CheckAttempt {
  readonly outcome: CheckOutcome;
  /** Absent without a response. */
  readonly headers?: ResponseHeaders | undefined;
}

/** Runs the check with `ask`. If a cache has made it pass, further requests try to reach the cluster itself. */
export async function pastCaches<Result extends CheckAttempt>(
  check: HttpCheck,
  ask: (check: HttpCheck) => Promise<Result>,
): Promise<Result> {
  const passesFromCache = ({ outcome, headers }: CheckAttempt): boolean =>
    outcome.kind === "answered" && statusPasses(outcome.status, check.options) && !!headers && isStored(headers);
  const isOld = (asked: CheckAttempt): boolean =>
    passesFromCache(asked) && !(Number(asked.headers?.get("age") ?? Infinity) <= RECENT_SECONDS);

  const first = await ask(check);
  if (!passesFromCache(first) || !/^(GET|HEAD)$/.test(check.options?.method ?? "GET")) return first;
  const unique = new URL(check.url);
  unique.search += `${unique.search && "&"}mpreg-check=${crypto.randomUUID()}`;
  const second = await ask({ ...check, url: unique.href });
  const status = second.outcome.kind === "answered" ? second.outcome.status : 0;
  const page = REFUSALS_OF_QUERY.includes(status) && !statusPasses(status, check.options) ? first : second;
  if (page.outcome.kind !== "answered" || page.outcome.body || !isOld(page)) return page;

  // No query gets past this cache. A host of static files behaves like that too, so the cluster may well be alive.
  const method = "OPTIONS";
  const options = check.options ? { ...check.options, method, bodyContains: null } : checkOptionsOf({ method });
  const third = await ask({ ...check, options });
  if (third.outcome.kind !== "answered" || third.outcome.status >= FIRST_GATEWAY_STATUS) return third;
  return { ...page, outcome: { ...page.outcome, body: isOld(third) ? "only_cached" : "cached" } };
}
