/**
 * Reads a route query without the edge's schema library, which is larger and slower than the router. A query that is not plainly valid
 * is left to the edge, which also words the error.
 */
import { versionMatcher } from "../../hub-core/base/input/version-range.ts";
import { coordinatesLabel, writtenCoordinates } from "../../hub-core/base/input/written-coordinates.ts";
import { MAX_PATHS_OF_SERVICE, type MeasuredPath, type OwnPaths } from "../../hub-core/catalog/routing/evidence.ts";
import {
  MAX_EXCLUDED,
  MAX_LIMIT,
  type Position,
  type RouteQuestion,
  STRATEGIES,
} from "../../hub-core/catalog/routing/index.ts";
import { ignoredAmong } from "../../lib/http/route-parameters.ts";
import { splitTags } from "../../lib/http/tag-list.ts";
import { measuredPathOf } from "../../lib/paths/measured-parameter.ts";
import type { RouteQuery } from "../route.ts";

export interface Question {
  readonly constraints: Omit<RouteQuestion, "position" | "decisionId">;
  /** Null if the position comes from `from` or from the caller's address. */
  readonly position: Position | null;
  /** The name of a place. */
  readonly from: string | null;
  /** The parameter of that name. It takes the place of the caller's own measurements. */
  readonly measured: readonly MeasuredPath[];
  /** The unknown parameters. */
  readonly ignored: readonly string[];
}

const ID = /^[A-Za-z0-9][A-Za-z0-9._:@-]{0,127}$/;
const TAG = /^[ -~]{1,128}$/;
const DECIMAL = /^-?\d{1,15}(\.\d{1,30})?(e[+-]?\d{1,2})?$/i;
const WHOLE = /^\d{1,12}$/;
const MAX_TAGS = 32;

export const isId = (text: string): boolean => ID.test(text);

export function readQuestion(query: RouteQuery, own?: OwnPaths): Question | null {
  const { service = "", lat, lon, from = null, limit = "3", explain = "0", max_age_ms: maxAge = null } = query;
  const { namespace = null, jurisdiction = null, sticky = null } = query;
  const version = query.version?.trim() === "" ? "*" : (query.version ?? null);
  const tags = splitTags(query.tags ?? "").concat(query.tag?.trim() || []);
  const exclude = listOf(query.exclude);
  const measured = listOf(query.measured).map(measuredPathOf);
  const strategyName = query.strategy?.toLowerCase().replace("-", "_") ?? "best";
  const strategy = STRATEGIES.find((name) => name === strategyName);
  const hasPosition = lat !== undefined || lon !== undefined;
  const isValid =
    measured.length <= MAX_PATHS_OF_SERVICE &&
    !measured.includes(null) &&
    [service, namespace, jurisdiction, ...exclude].every((id) => id === null || isId(id)) &&
    exclude.length <= MAX_EXCLUDED &&
    tags.length <= MAX_TAGS &&
    tags.every((tag) => TAG.test(tag)) &&
    fits(from, 128) &&
    fits(sticky, 256) &&
    fits(version, 128) &&
    (version === null || versionMatcher(version) !== null) &&
    (!hasPosition || (isWithin(lat, DECIMAL, -90, 90) && isWithin(lon, DECIMAL, -180, 180))) &&
    isWithin(limit, WHOLE, 1, MAX_LIMIT) &&
    (maxAge === null || WHOLE.test(maxAge)) &&
    (explain === "0" || explain === "1");
  if (!isValid || strategy === undefined) return null;
  const maxAgeMs = maxAge === null ? null : Number(maxAge);
  return {
    constraints: {
      service,
      tags,
      version,
      namespace,
      jurisdiction,
      exclude,
      sticky,
      strategy,
      maxAgeMs,
      own,
      limit: Number(limit),
      explain: explain === "1",
    },
    measured: measured as MeasuredPath[],
    ignored: ignoredAmong(Object.keys(query)),
    ...(hasPosition
      ? { position: { latitude: Number(lat), longitude: Number(lon), source: "query" }, from: null }
      : readPlace(from)),
  };
}

/**
 * Coordinates need no edge. Spellings that the edge reads alike share one entry. It ignores the letter case, except in a
 * name that could be an airport code.
 */
function readPlace(from: string | null): Pick<Question, "position" | "from"> {
  if (from === null) return { position: null, from };
  const at = /\d/.test(from) && writtenCoordinates(from);
  if (at) return { position: { source: "place", place: coordinatesLabel(at), ...at }, from: null };
  const name = /^\s*[a-z]{3,4}\s*$/i.test(from) ? from.trim() : from.trim().toLowerCase();
  // An empty or overlong name would make every update invalid.
  return { position: null, from: fits(name, 128) ? name : from };
}

function listOf(text: string | undefined): string[] {
  return text?.split(",").flatMap((item) => item.trim() || []) ?? [];
}

function fits(text: string | null, maxLength: number): boolean {
  return text === null || (text !== "" && text.length <= maxLength);
}

function isWithin(text: string | undefined, form: RegExp, least: number, most: number): boolean {
  return text !== undefined && form.test(text) && Number(text) >= least && Number(text) <= most;
}
