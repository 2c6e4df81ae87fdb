/** A write refuses a query parameter that it does not know. Ignoring `dry_run` or a misspelt `fence` would do harm. */
import type { Problem } from "../../../../hub-core/base/problem.ts";
import { invalid } from "../../../../lib/http/problem.ts";

const LONGEST_NAME = 64;

/** `schema` is the route's schema of the query, if it has one. */
export function unknownParameter(method: string, url: string, schema: object | undefined): Problem | null {
  if (!url.includes("?") || /^(?:GET|HEAD|OPTIONS)$/i.test(method)) return null;
  const known = Object.keys(schema && "shape" in schema ? (schema.shape as object) : {});
  const unknown = [...new URL(url).searchParams.keys()].find((name) => !known.includes(name));
  if (unknown === undefined) return null;
  const expected = known.length > 0 ? `The query takes only ${known.join(", ")}` : "This call takes no query";
  const message = `is unknown, so nothing was changed. ${expected}. Remove it, or look for such a field in the body`;
  return invalid([{ path: `query.${unknown.slice(0, LONGEST_NAME)}`, message }]);
}
