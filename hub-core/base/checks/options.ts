/** Converts the options of an HTTP check between the form of the API and the form that hubs and agents run. */
import type { CheckOptions } from "../wire/check-options.ts";

/** Has passed `checkFields`. */
export interface WrittenCheckOptions {
  readonly method?: string | undefined;
  readonly host?: string | undefined;
  readonly headers?: Readonly<Record<string, string>> | undefined;
  readonly status?: readonly number[] | undefined;
  readonly body_contains?: string | undefined;
}

/** Equal checks get equal options, whatever the order of their lists. Returns null for a plain GET. */
export function checkOptionsOf(written: WrittenCheckOptions): CheckOptions | null {
  const options: CheckOptions = {
    method: written.method ?? "GET",
    host: written.host ?? null,
    headers: Object.entries(written.headers ?? {})
      .map(([name, value]) => ({ name, value }))
      .sort((a, b) => (a.name < b.name ? -1 : 1)),
    status: [...new Set(written.status)].sort((a, b) => a - b),
    bodyContains: written.body_contains ?? null,
  };
  return Object.keys(writtenCheckOptions(options)).length === 0 ? null : options;
}

/** The reverse of `checkOptionsOf`. It omits defaults, and contains the secrets. */
export function writtenCheckOptions({
  method,
  host,
  headers,
  status,
  bodyContains,
}: CheckOptions): WrittenCheckOptions {
  return {
    ...(method !== "GET" && { method }),
    ...(host !== null && { host }),
    ...(headers.length > 0 && { headers: Object.fromEntries(headers.map(({ name, value }) => [name, value])) }),
    ...(status.length > 0 && { status }),
    ...(bodyContains !== null && { body_contains: bodyContains }),
  };
}
