/**
 * Handles header values that are not valid UTF-8, which RFC 9110 §5.5 allows. The runtime preserves their bytes only if
 * JavaScript does not rewrite the header, because JavaScript sees U+FFFD in their place.
 */
import type { RedirectReader } from "./redirect-reader.ts";

export const hasLostBytes = (value: string): boolean => value.includes("\uFFFD");

interface WithReader {
  /** This Worker's own entrypoints. Absent in tests that run outside workerd. */
  readonly exports?: { readonly RedirectReader?: Fetcher<RedirectReader> };
}

/** Returns the `Location` header, with any non-UTF-8 bytes percent-encoded. */
export async function locationOf(
  { headers, url }: Pick<Response, "headers" | "url">,
  context: object,
): Promise<string | null> {
  const location = headers.get("location");
  const reader = (context as WithReader).exports?.RedirectReader;
  if (location === null || !hasLostBytes(location) || !reader) return location;
  const onlyLocation = new Headers(headers);
  for (const name of [...headers.keys()]) if (name !== "location") onlyLocation.delete(name);
  try {
    const escaped = (await reader.fetch(url, { method: "POST", headers: onlyLocation })).url;
    const [fragment = ""] = /#.*$/.exec(location) ?? [];
    // `Response.url` omits the fragment, so add it back.
    return hasLostBytes(fragment) ? escaped : escaped + fragment;
  } catch {
    // The value is not a valid URL, so leave it unchanged.
    return location;
  }
}
