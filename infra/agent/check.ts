/** One health check. The scheme of its URL selects the protocol. */

import { pipeline, Readable } from "node:stream";
import { ReadableStream } from "node:stream/web";
import type { ConnectionOptions } from "node:tls";
import { constants, createBrotliDecompress } from "node:zlib";
import { steadyNow } from "../../client/steady-clock.ts";
import { USER_AGENT } from "../../client/user-agent.ts";
import { checkOptionsOf, type WrittenCheckOptions } from "../../hub-core/base/checks/options.ts";
import { checkProblem, type HttpCheck, judge, ranOutOfTime, statusPasses } from "../../hub-core/base/checks/outcome.ts";
import { addressOf, isHttp } from "../../hub-core/base/network/endpoint-address.ts";
import { pastCaches } from "../../lib/checks/past-caches.ts";
import { HttpFault } from "../../lib/checks/raw-http.ts";
import { requestOf } from "../../lib/checks/request.ts";
import { type CheckResponse, type Reading, readResponse } from "../../lib/checks/response.ts";
import { within } from "../../lib/waits.ts";
import { socketFault } from "../base/fetch-fault.ts";
import { contextOf } from "../base/http/connect.ts";
import { requestOn, withConnection } from "./check-connection.ts";
import { grpcHealthProblem } from "./grpc-health.ts";

export interface CheckResult {
  /** Why the check failed, in the same words that hubs use. Null if it passed. */
  readonly problem: string | null;
  /** The body of an HTTP answer. Empty for other protocols. */
  readonly text: string;
  /** True if the check has failed only because its time ran out. */
  readonly isTimeout?: boolean;
  /** The answer that is still awaited after the time-out. */
  readonly late?: Promise<CheckResult>;
}

/** The options of a check as the API has them. Only the time limit applies to other protocols than HTTP. */
export interface CheckOptions extends WrittenCheckOptions, Pick<HttpCheck, "visitor"> {
  readonly timeout_ms?: number | undefined;
  /** Keeps waiting for a late answer until this aborts, or for `LATE_MS`. */
  readonly patience?: AbortSignal | undefined;
}

const TIMEOUT_MS = 2_000;
const LATE_MS = 30_000;

/** Runs one health check. Never rejects for a URL that has passed `endpointUrlSchema`. `tls` applies to TLS and gRPC. */
export async function check(
  url: string,
  written: CheckOptions = {},
  tls: ConnectionOptions = {},
): Promise<CheckResult> {
  const { timeout_ms: timeoutMs = TIMEOUT_MS, patience } = written;
  if (!isHttp(url)) return checkSocket(url, timeoutMs, tls);
  const definition = { url, timeoutMs, options: checkOptionsOf(written), visitor: written.visitor };
  const end = new AbortController();
  let unfinished: Reading["outcome"] = { kind: "timeout" };
  const reading = pastCaches(definition, (asked) => {
    unfinished = { kind: "timeout" };
    return request(asked, end.signal, (status) => {
      unfinished = { kind: "answered", status, latencyMs: timeoutMs, body: "unfinished" };
    });
  });
  const resultWithin = async (ms: number, signal?: AbortSignal): Promise<CheckResult> =>
    resultOf((await within(ms, reading, signal)) ?? { outcome: unfinished, bytes: null }, definition);
  const result = await resultWithin(timeoutMs);
  if (result.isTimeout && patience)
    return { ...result, late: resultWithin(LATE_MS, patience).finally(() => end.abort()) };
  end.abort();
  return result;
}

function resultOf({ outcome, bytes }: Reading, definition: HttpCheck): CheckResult {
  const { state, detail } = judge(outcome, definition);
  const hasBadStatus = outcome.kind === "answered" && !statusPasses(outcome.status, definition.options);
  return {
    problem: state === "critical" ? detail : null,
    text: bytes ? new TextDecoder().decode(bytes) : "",
    ...(ranOutOfTime(outcome) && !hasBadStatus && { isTimeout: true }),
  };
}

/** Passes if the endpoint accepts a connection, with a valid certificate in the case of HTTPS. */
export function checkConnection(url: string, visitor?: HttpCheck["visitor"]): Promise<CheckResult> {
  return checkSocket(url, TIMEOUT_MS, tlsOf(visitor));
}

async function checkSocket(url: string, timeoutMs: number, tls: ConnectionOptions): Promise<CheckResult> {
  const signal = AbortSignal.timeout(timeoutMs);
  const problem = await socketProblem(url, timeoutMs, tls, signal);
  return { problem, text: "", ...(problem !== null && signal.aborted && { isTimeout: true }) };
}

async function socketProblem(
  url: string,
  timeoutMs: number,
  tls: ConnectionOptions,
  signal: AbortSignal,
): Promise<string | null> {
  const isGrpc = addressOf(url).scheme.startsWith("grpc");
  try {
    return await withConnection(url, tls, signal, async (socket) =>
      isGrpc ? grpcHealthProblem(socket, url, signal) : null,
    );
  } catch (error) {
    if (signal.aborted) return checkProblem({ kind: "timeout" }, url, timeoutMs);
    const fault = socketFault(error) ?? "failed";
    if (fault === "tls_missing" && !isHttp(url))
      return `${url} does not speak TLS: should it begin with ${isGrpc ? "grpc" : "tcp"}://?`;
    return checkProblem({ kind: "refused", fault: fault === "no_answer" ? "failed" : fault }, url, timeoutMs);
  }
}

/** As at a hub, the certificate must be valid for the URL unless the service has `host_header`. */
function tlsOf(visitor: HttpCheck["visitor"]): ConnectionOptions {
  const { servername, ca } = visitor ?? {};
  return { ...(servername && { servername }), ...(ca && { secureContext: contextOf(ca) }) };
}

async function request(definition: HttpCheck, signal: AbortSignal, onHead: (status: number) => void): Promise<Reading> {
  const { url } = definition;
  const startedAt = steadyNow();
  try {
    return await withConnection(url, tlsOf(definition.visitor), signal, async (socket) => {
      const response = await requestOn(socket, url, requestOf(definition, USER_AGENT), signal);
      onHead(response.status);
      return readResponse(withoutBrotli(response), definition, steadyNow() - startedAt, true);
    });
  } catch (error) {
    const fault = error instanceof HttpFault ? error.fault : (socketFault(error) ?? "failed");
    return { outcome: signal.aborted ? { kind: "timeout" } : { kind: "refused", fault }, bytes: null };
  }
}

function withoutBrotli(response: CheckResponse): CheckResponse {
  if (response.encoding !== "br" || response.body === null) return response;
  // With this flush, an empty body is no error.
  const decoder = createBrotliDecompress({ finishFlush: constants.BROTLI_OPERATION_FLUSH });
  const body = ReadableStream.from(pipeline(Readable.from(response.body), decoder, () => null));
  return { ...response, body: body as unknown as CheckResponse["body"], encoding: null };
}
