/** Determines the client's position from the query, falling back to IP geolocation. */
import type { Problem } from "../../../hub-core/base/problem.ts";
import type { Position } from "../../../hub-core/catalog/routing/index.ts";
import type { PlaceFinder } from "./place.ts";

export interface PositionQuery {
  readonly lat?: number | undefined;
  readonly lon?: number | undefined;
  /** A city, an airport, a cloud region, a hub id or written coordinates. */
  readonly from?: string | undefined;
}

/** The place that the client's `from` resolved to. */
export interface PlaceTaken {
  readonly place: string;
  /** Other places of that name, which the client may have meant. */
  readonly other_places?: readonly string[];
}

export type PositionResult =
  | { readonly ok: true; readonly position: Position; readonly taken?: PlaceTaken }
  | { readonly ok: false; readonly problem: Problem };

/** Returns the position that the query states, or else the one from IP geolocation (`network`). */
export function clientPosition(query: PositionQuery, network: () => Position, findPlace: PlaceFinder): PositionResult {
  if (query.lat !== undefined && query.lon !== undefined) {
    return { ok: true, position: { latitude: query.lat, longitude: query.lon, source: "query" } };
  }
  if (query.from === undefined) return { ok: true, position: network() };
  const place = findPlace(query.from);
  if (place.ok) {
    const taken = { place: place.label, ...(place.others.length > 0 && { other_places: place.others }) };
    return { ok: true, position: { ...place.coordinates, source: "place", place: place.name }, taken };
  }
  return { ok: false, problem: unknownPlace(query.from, place.suggestions) };
}

/** Adds the resolved place to a response's position. */
export function withPlaceTaken<T extends { readonly position: object }>(answer: T, taken: PlaceTaken | undefined): T {
  if (!taken) return answer;
  return { ...answer, position: { ...answer.position, ...taken } };
}

/** Formats suggestions as a suffix for an error message. */
export function didYouMean(suggestions: readonly string[]): string {
  return suggestions.length > 0 ? `; did you mean ${suggestions.join(", ")}?` : "";
}

function unknownPlace(from: string, suggestions: readonly string[]): Problem {
  const expected = "give a city, an airport, a cloud region, a hub id or coordinates";
  const detail = `no place named ${JSON.stringify(from)}: ${expected}${didYouMean(suggestions)}`;
  const errors = [{ path: "query.from", message: detail }];
  return { status: 400, code: "place_unknown", detail, extra: { suggestions, errors } };
}
