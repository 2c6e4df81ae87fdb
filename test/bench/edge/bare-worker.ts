/** The least that a Worker can do to answer a request, or to forward it. */
import { DurableObject } from "cloudflare:workers";

export interface BareEnv {
  /** The text of one route, so that both sides send the same number of bytes in the body. */
  readonly CONSTANT: string;
  readonly ORIGIN: string;
}

/** The local runtime's configuration requires this class. */
export class HubObject extends DurableObject {}

export default {
  fetch(request: Request, { CONSTANT, ORIGIN }: BareEnv): Response | Promise<Response> {
    const { url } = request;
    if (url.endsWith("/forward")) return fetch(ORIGIN, request as RequestInit);
    return url.endsWith("/least") ? withRuntimeCalls(request, ORIGIN) : new Response(CONSTANT);
  },
};

/** Makes only the calls into the runtime that every request to a site needs, and so shows the limit of its speed. */
async function withRuntimeCalls(request: Request, origin: string): Promise<Response> {
  const headers = new Headers(request.headers);
  request.headers.forEach((_, name) => {
    if (name.startsWith("x-forwarded-")) headers.delete(name);
  });
  headers.set("x-forwarded-for", String(request.cf?.clientIp));
  for (const name of ["x-forwarded-host", "x-forwarded-proto", "x-mpreg-hops"]) headers.set(name, "1");
  const attempt = new AbortController();
  const timeout = setTimeout(() => attempt.abort(), 2_000);
  const { method, body } = request;
  const answer = await fetch(origin, { method, headers, body, signal: attempt.signal, redirect: "manual" });
  clearTimeout(timeout);
  return answer;
}
