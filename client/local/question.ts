/** Turns a query into a question for the local router. An invalid query is left to the edge, which words the error. */
import { coordinatesLabel, writtenCoordinates } from "../../hub-core/base/input/written-coordinates.ts";
import type { MeasuredPath, OwnPaths } from "../../hub-core/catalog/routing/evidence.ts";
import type { Position, RouteQuestion } from "../../hub-core/catalog/routing/index.ts";
import {
  constraintsIn,
  ignoredAmong,
  misspeltFilter,
  ROUTE_PARAMETERS,
  readRouteQuery,
} from "../../lib/http/route-query.ts";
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

export const isId = (text: string): boolean => ROUTE_PARAMETERS.service.read(text) === text;

export function readQuestion(given: RouteQuery, own?: OwnPaths): Question | null {
  const query = readRouteQuery(Object.entries(given));
  const ignored = ignoredAmong(Object.keys(given));
  if (Array.isArray(query) || misspeltFilter(ignored)) return null;
  const { lat, lon, from = null, measured = [] } = query;
  return {
    constraints: { ...constraintsIn(query), own },
    measured,
    ignored,
    ...(lat !== undefined && lon !== undefined
      ? { position: { latitude: lat, longitude: lon, source: "query" }, from: null }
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
  return { position: null, from: ROUTE_PARAMETERS.from.read(name) === name ? name : from };
}
