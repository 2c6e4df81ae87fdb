/**
 * States of an account or a zone. In the mode `network`, `PUT /cdn-cgi/conditions/NAME` begins one in a region, and
 * `DELETE` ends it. The edge and the objects of a local region share one isolate, and so this list.
 */
const CONDITIONS = [
  "bot-fight-mode",
  "workers-spending-limit",
  "objects-spending-limit",
  "objects-moving",
  "objects-out-of-memory",
  "free-plan",
  "same-zone",
] as const;
export type Condition = (typeof CONDITIONS)[number];

const PATH = "/cdn-cgi/conditions/";
/** Four retries, of which none begins later than 10 s after the call. Cloudflare does not document the pauses. */
const RETRY_PAUSES_MS = [500, 1_000, 2_500, 5_000];
const HELD_ALARM_MS = 250;

const present = new Set<Condition>();

/** Returns null if the request is for the Worker. */
export function answerForCloudflare({ method, url }: Request, isFromWorker: boolean): Response | null {
  const { pathname } = new URL(url);
  if (pathname.startsWith(PATH)) {
    const condition = CONDITIONS.find((each) => pathname === PATH + each);
    if (!condition) return new Response(`expected one of ${CONDITIONS.join(", ")}\n`, { status: 404 });
    if (method === "PUT") present.add(condition);
    if (method === "DELETE") present.delete(condition);
    return Response.json([...present]);
  }
  // Cloudflare documents the code, but not the status.
  if (present.has("workers-spending-limit")) return new Response("error code: 1103", { status: 503 });
  if (present.has("same-zone") && isFromWorker) return new Response("error code: 1042", { status: 404 });
  if (present.has("bot-fight-mode") && isFromWorker)
    return new Response("<title>Just a moment...</title>", { status: 403, headers: { "cf-mitigated": "challenge" } });
  return null;
}

function refuseOverSpendingLimit(): void {
  if (present.has("objects-spending-limit"))
    throw new Error("Exceeded the account's spending cap for Durable Objects.");
}

/** Waits while the runtime retries a call that has not reached its object. The caller may have given up by then. */
export async function reachObject(): Promise<void> {
  refuseOverSpendingLimit();
  for (const pauseMs of RETRY_PAUSES_MS) if (present.has("objects-moving")) await scheduler.wait(pauseMs);
  if (present.has("objects-moving")) throw Object.assign(new Error("Network connection lost."), { retryable: true });
}

/** Loses the answer of a call that its object has handled. */
export function leaveObject<T>(answer: T): T {
  if (!present.has("objects-out-of-memory")) return answer;
  const flags = { remote: true, overloaded: true, durableObjectReset: true };
  throw Object.assign(new Error("Durable Object's isolate exceeded its memory limit and was reset."), flags);
}

export const isFreePlan = (): boolean => present.has("free-plan");

/** An alarm that is due waits for the end of a spending limit. */
export async function releaseAlarm(): Promise<void> {
  while (present.has("objects-spending-limit")) await scheduler.wait(HELD_ALARM_MS);
}

/** Makes SQL and new alarms fail during a spending limit. */
export function limitSpending(storage: DurableObjectStorage): void {
  const exec = storage.sql.exec.bind(storage.sql);
  const setAlarm = storage.setAlarm.bind(storage);
  storage.sql.exec = (query, ...values) => {
    refuseOverSpendingLimit();
    return exec(query, ...values);
  };
  storage.setAlarm = async (...args) => {
    refuseOverSpendingLimit();
    return setAlarm(...args);
  };
}
