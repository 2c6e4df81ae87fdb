/**
 * Waits until new addresses have reached all of Cloudflare's machines. Until then, some machines answer in the place of
 * the Worker: mostly with a 404 page, sometimes with error 1042 or 1104. No API reports the end, so it is sampled.
 */
import { setTimeout as sleep } from "node:timers/promises";
import { fetchAsMpreg } from "../../../client/user-agent.ts";
import { parseJson } from "../../../hub-core/base/json/parse-json.ts";

/** A request that a Worker of ours answers at once, and without a token. */
export interface AddressProbe {
  /** The address that is tested, for messages. */
  readonly name: string;
  readonly url: string;
  readonly headers?: Readonly<Record<string, string>>;
}

export interface SpreadPatience {
  readonly withinMs: number;
  /** A shorter wait for an address that has answered only with pages, because it may have no Worker at all. */
  readonly absentWithinMs?: number;
  /** Set if a page was seen already, so that a few good answers prove too little. */
  readonly isSuspected?: boolean;
  readonly signal?: AbortSignal;
  /** Called at an address's first page. */
  readonly onPage?: (name: string) => void;
}

export interface Spread {
  /** The addresses that answered with pages, and have stopped. */
  readonly settled: readonly string[];
  /** Describes each address that still does so. */
  readonly unsettled: readonly string[];
}

/** So many good answers in a row miss a share of 10 % once in 800 times. */
const SAMPLES = 64;
const AT_ONCE = 4;
/** After a page, the answers must also be good for this long, because the last machines are rarely hit. */
const QUIET_MS = 8_000;
const PAUSE_MS = 100;
const CALL_TIMEOUT_MS = 5_000;

/** No header shows that the site script has answered. But only MPREG refuses a request that claims to be in a loop. */
export const IN_A_LOOP = { "x-mpreg-hops": "9" };
export const LOOP_STATUS = 508;

export function edgeProbe(url: string): AddressProbe {
  return { name: url, url: `${url}/health` };
}

/** Regions call each other from other machines than those that this computer reaches. `through` is another region's edge. */
export function forwardedProbe(name: string, hub: string, through: string): AddressProbe {
  return { name, url: `${through}/hubs/${encodeURIComponent(hub)}/health` };
}

export function siteProbe(url: string): AddressProbe {
  return { name: url, url, headers: IN_A_LOOP };
}

/** How the errors of a command, a forwarding edge, a dial and a chain of calls describe such a page. */
const PAGE_MENTIONS = [
  /answered (404|5\d\d) with something that is not JSON|error 1042/,
  /a response that is not JSON/,
  /\(status (404|5\d\d)\b/,
  /then (Error: )?status (404|5\d\d)\b/,
];

export function mentionsPage(message: string): boolean {
  return PAGE_MENTIONS.some((pattern) => pattern.test(message));
}

export async function awaitSpread(probes: readonly AddressProbe[], patience: SpreadPatience): Promise<Spread> {
  const ends = await Promise.all(probes.map(async (probe) => ({ ...probe, ...(await sample(probe, patience)) })));
  const unsettled = new Map(ends.flatMap(({ name, lastMiss, isSettled }) => (isSettled ? [] : [[name, lastMiss]])));
  return {
    settled: [...new Set(ends.flatMap(({ name, lastMiss }) => (lastMiss === null || unsettled.has(name) ? [] : name)))],
    unsettled: [...unsettled].map(([name, miss]) => `${name} still answers some requests with ${miss}`),
  };
}

async function sample(
  probe: AddressProbe,
  { withinMs, absentWithinMs = withinMs, isSuspected, signal, onPage }: SpreadPatience,
): Promise<{ readonly isSettled: boolean; readonly lastMiss: string | null }> {
  const startedAt = Date.now();
  let quietUntil = isSuspected ? startedAt + QUIET_MS : 0;
  let lastMiss: string | null = null;
  let hasAnswered = false;
  let inARow = 0;
  for (;;) {
    const answers = await Promise.all(Array.from({ length: AT_ONCE }, () => ask(probe)));
    hasAnswered ||= answers.includes("worker");
    // An address that accepts no connection at all has another fault, which the caller reports.
    if (!hasAnswered && lastMiss === null && answers.every((answer) => answer === "silence"))
      return { isSettled: true, lastMiss };
    const miss = answers.find((answer) => answer !== "worker");
    if (miss === undefined) inARow += AT_ONCE;
    else {
      if (lastMiss === null) onPage?.(probe.name);
      lastMiss = miss === "silence" ? "no response" : `status ${miss} of a page that is not the Worker's`;
      inARow = 0;
      quietUntil = Date.now() + QUIET_MS;
    }
    const now = Date.now();
    if (inARow >= SAMPLES && now >= quietUntil) return { isSettled: true, lastMiss };
    if (signal?.aborted || now - startedAt >= (hasAnswered ? withinMs : Math.min(withinMs, absentWithinMs)))
      return { isSettled: lastMiss === null, lastMiss };
    if (now < quietUntil) await sleep(PAUSE_MS);
  }
}

/** Returns the status if the answer is a page of the platform. */
async function ask({ url, headers }: AddressProbe): Promise<"worker" | "silence" | number> {
  try {
    const response = await fetchAsMpreg(url, {
      // A connection stays with one machine.
      headers: { ...headers, connection: "close" },
      redirect: "manual",
      signal: AbortSignal.timeout(CALL_TIMEOUT_MS),
    });
    const { status } = response;
    const text = await response.text();
    if ((status !== 404 && status < 500) || status === LOOP_STATUS) return "worker";
    // An edge's errors are JSON, and a site's have its request's id. With errors 1101 to 1103, the Worker was found.
    const isOwn = headers ? response.headers.has("x-request-id") : parseJson(text) !== undefined;
    return isOwn || /error\W+(code\W+)?110[1-3]\b/i.test(text) ? "worker" : status;
  } catch {
    return "silence";
  }
}
