/** Finds the parameters that `GET /api/route` does not know. This needs no schema, so a local router can use it. */

export const ROUTE_PARAMETERS: readonly string[] = [
  "service",
  "lat",
  "lon",
  "from",
  "tags",
  "tag",
  "version",
  "namespace",
  "jurisdiction",
  "exclude",
  "measured",
  "sticky",
  "limit",
  "max_age_ms",
  "explain",
  "strategy",
];

const MOST_NAMED = 16;
const LONGEST_NAME = 64;
/** Spares the usual request the parsing of its query. */
const MAY_HAVE_UNKNOWN = new RegExp(`[?&](?!(?:${ROUTE_PARAMETERS.join("|")})=)`);

export function ignoredAmong(names: Iterable<string>): string[] {
  const unknown = [...new Set(names)].filter((name) => name !== "" && !ROUTE_PARAMETERS.includes(name));
  return unknown.slice(0, MOST_NAMED).map((name) => name.slice(0, LONGEST_NAME));
}

/** Returns null if the URL has no unknown parameter. */
export function ignoredIn(url: string): string[] | null {
  const names = MAY_HAVE_UNKNOWN.test(url) ? ignoredAmong(new URL(url).searchParams.keys()) : [];
  return names.length > 0 ? names : null;
}
