/** A server of gRPC may speak no HTTP/1.1. It is then asked for its health in gRPC, which needs the relay's HTTP/2. */
import type { CheckFault, CheckOutcome, HttpCheck } from "../../hub-core/base/checks/outcome.ts";
import { requestOf } from "../../lib/checks/request.ts";
import { readResponse } from "../../lib/checks/response.ts";
import { relayed } from "../../lib/proxy/relays.ts";
import { USER_AGENT } from "../../lib/version.ts";

/** Each shows that the hub may connect to the server. */
const FAULTS_WITHOUT_HTTP1: readonly (CheckFault | undefined)[] = ["no_answer", "not_http", "tls_failed"];
/** Other servers refuse HTTP/1.1 with a status, as ASP.NET Core does with 400. */
const STATUSES_WITHOUT_HTTP1 = [400, 405, 415, 426, 505];
/** An empty message asks about the whole server. */
const QUESTION = new Uint8Array(5);
const SERVING = [0, 0, 0, 0, 2, 8, 1];
const UNAVAILABLE = "14";

/** A check that names a page or its content cannot be answered in gRPC. */
export function mayBeGrpc(outcome: CheckOutcome, { url, options }: HttpCheck): boolean {
  const isRefused = outcome.kind === "refused" && FAULTS_WITHOUT_HTTP1.includes(outcome.fault);
  if (!isRefused && !(outcome.kind === "answered" && STATUSES_WITHOUT_HTTP1.includes(outcome.status))) return false;
  return new URL(url).pathname === "/" && !options?.status.length && !options?.bodyContains;
}

/** Null if the server does not answer in gRPC. One that lacks the health service, or demands a login for it, passes. */
export async function grpcHealth(
  check: HttpCheck,
  relay: Pick<Fetcher, "fetch">,
  signal: AbortSignal,
): Promise<CheckOutcome | null> {
  const { origin } = new URL(check.url);
  const given = requestOf(check, `${USER_AGENT} mpreg-health-check`).headers;
  const startedAt = Date.now();
  const { status, headers, body } = await relayed(
    relay,
    `${origin}/grpc.health.v1.Health/Check`,
    { servername: null, ...check.visitor, origin, host: given.host ?? null, needsHttp2: true },
    {
      method: "POST",
      headers: { ...given, "content-type": "application/grpc" },
      body: QUESTION,
      redirect: "manual",
      signal,
    },
  );
  const response = { status, headers, body, encoding: null };
  const { outcome, bytes } = await readResponse(response, check, Date.now() - startedAt, true);
  if (!headers.get("content-type")?.startsWith("application/grpc")) return null;
  const isServing = bytes?.length
    ? SERVING.every((byte, at) => bytes[at] === byte)
    : headers.get("grpc-status") !== UNAVAILABLE;
  return isServing ? outcome : { kind: "refused", fault: "not_serving" };
}
