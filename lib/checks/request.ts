import type { HttpCheck } from "../../hub-core/base/checks/outcome.ts";

export interface CheckRequest {
  readonly method: string;
  /** By name in lower case. */
  readonly headers: Readonly<Record<string, string>>;
}

export function requestOf({ options, visitor }: HttpCheck, userAgent: string): CheckRequest {
  const host = options?.host ?? visitor?.host;
  const forwarded = options?.host ?? (visitor?.site.startsWith("*.") ? host : visitor?.site);
  return {
    method: options?.method ?? "GET",
    headers: {
      "user-agent": userAgent,
      // Some firewalls and frameworks refuse a request without it.
      accept: "*/*",
      // A cached response would keep a dead service passing.
      "cache-control": "no-cache",
      ...(host && { host }),
      ...(forwarded && { "x-forwarded-host": forwarded }),
      // An application that insists on https would redirect before it runs its health page, and a redirect passes.
      "x-forwarded-proto": visitor?.site.endsWith(".localhost") ? "http" : "https",
      ...Object.fromEntries((options?.headers ?? []).map(({ name, value }) => [name, value])),
    },
  };
}
