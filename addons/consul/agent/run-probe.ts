/** Runs one HTTP, TCP or gRPC check by Consul's rules. */
import { isIP } from "node:net";
import type { ConnectionOptions } from "node:tls";
import { reasonOf } from "../../../client/errors.ts";
import { USER_AGENT } from "../../../client/user-agent.ts";
import { isHttp } from "../../../hub-core/base/network/endpoint-address.ts";
import { check } from "../../../infra/agent/check.ts";
import { requestOn, withConnection } from "../../../infra/agent/check-connection.ts";
import type { Check, Probe } from "../formats/index.ts";

export type Result = Pick<Check, "status" | "output">;

const MAX_REDIRECTS = 10;

/**
 * Runs the check and never rejects. The output omits the URL's query and the response body, which may hold secrets that
 * viewers must not see.
 */
export async function runProbe(probe: Probe): Promise<Result> {
  if (!isHttp(probe.url)) {
    const { problem } = await check(probe.url, { timeout_ms: probe.timeoutMs }, tlsOptionsOf(probe));
    return problem === null
      ? { status: "passing", output: `${probe.url}: Success` }
      : { status: "critical", output: problem };
  }
  const what = `HTTP ${probe.method} ${probe.url.split("?")[0]}`;
  const signal = AbortSignal.timeout(probe.timeoutMs);
  try {
    const code = await statusCode(probe, signal);
    return { status: code < 300 ? "passing" : code === 429 ? "warning" : "critical", output: `${what}: ${code}` };
  } catch (error) {
    return {
      status: "critical",
      output: `${what}: ${signal.aborted ? `no answer in ${probe.timeoutMs} ms` : reasonOf(error)}`,
    };
  }
}

async function statusCode(probe: Probe, signal: AbortSignal): Promise<number> {
  const { method, body, ignoresRedirects } = probe;
  const first = new URL(probe.url);
  for (let target = first, redirects = 0; ; redirects++) {
    const url = target.href;
    // The error of `Headers` would quote an invalid value, which may be a secret.
    const own = new Map<string, string>();
    for (const [written, value] of target.origin === first.origin ? probe.headers : []) {
      const header = written.toLowerCase();
      own.set(header, own.has(header) ? `${own.get(header)}, ${value}` : value);
    }
    const request = { method, body, headers: { "user-agent": USER_AGENT, ...Object.fromEntries(own) } };
    const name = /^[\w.-]+/.exec(own.get("host") ?? "")?.[0];
    const tls = { ...(name && isIP(name) === 0 && { servername: name }), ...tlsOptionsOf(probe) };
    const { status, headers } = await withConnection(url, tls, signal, (socket) =>
      requestOn(socket, url, request, signal),
    );
    const location = status >= 300 && status < 400 ? headers.get("location") : null;
    if (location === null || ignoresRedirects || redirects === MAX_REDIRECTS) return status;
    target = new URL(location, target);
    if (!isHttp(target.href)) return status;
  }
}

function tlsOptionsOf({
  verifiesTls,
  serverName,
}: Probe): Pick<ConnectionOptions, "rejectUnauthorized" | "servername"> {
  return { rejectUnauthorized: verifiesTls, ...(serverName !== undefined && { servername: serverName }) };
}
