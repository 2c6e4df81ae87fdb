/** The truth: round trips between places, from a CSV file, from a network in GraphML, or generated. */
import { findPlace } from "../../../hub-core/base/config/index.ts";
import { AZURE_REGIONS } from "./azure-regions.ts";
import { dice, shuffled } from "./dice.ts";
import { DATA_CENTRES, indexOfNearest, KM_PER_ROUND_TRIP_MS, kmBetween, type Place } from "./places.ts";

export interface Matrix {
  readonly places: readonly Place[];
  /** Complete and symmetric, by the indexes of `places`. */
  readonly ms: readonly (readonly number[])[];
}

export class UnusableMatrix extends Error {}

/** The round trip between two machines of one place. */
export const LOCAL_MS = 1;
/** A question gives only coordinates, so two places that are closer than this could not have different answers. */
const DISTINCT_KM = 25;
const LEAST_PLACES = 10;
const MOST_PLACES = 50;
/** Fibre follows roads and coasts. */
const FIBRE_DETOUR = 1.3;
const ROUTER_MS = 0.2;

export function msBetween({ ms }: Matrix, from: number, to: number): number {
  return ms[from]?.[to] ?? Number.NaN;
}

/** Reads either format. Of a large matrix, the seed selects `MOST_PLACES` places. */
export function parseMatrix(text: string, seed: number): Matrix {
  const whole = /<graphml[\s>]/.test(text) ? parseGraphml(text) : parseCsv(text);
  const usable = distinct(whole, complete(whole));
  if (usable.length < LEAST_PLACES)
    throw new UnusableMatrix(
      `it has ${usable.length} places that are ${DISTINCT_KM} km apart and have round trips to each other, expected at least ${LEAST_PLACES}`,
    );
  const kept = shuffled(usable, dice(seed, "places"))
    .slice(0, MOST_PLACES)
    .sort((a, b) => a - b);
  return matrixOf(
    kept.map((index) => whole.places[index] as Place),
    (from, to) => msBetween(whole, kept[from] as number, kept[to] as number),
  );
}

function matrixOf(places: readonly Place[], between: (from: number, to: number) => number): Matrix {
  return { places, ms: places.map((_, from) => places.map((_, to) => (from === to ? LOCAL_MS : between(from, to)))) };
}

/** Drops the place with the most gaps until none is left, because a guessed round trip would not be a truth. */
function complete(matrix: Matrix): number[] {
  const kept = [...matrix.places.keys()];
  for (;;) {
    const gaps = kept.map((from) => kept.filter((to) => !Number.isFinite(msBetween(matrix, from, to))).length);
    const most = Math.max(0, ...gaps);
    if (most === 0) return kept;
    kept.splice(gaps.indexOf(most), 1);
  }
}

function distinct({ places }: Matrix, indexes: readonly number[]): number[] {
  const kept: number[] = [];
  for (const index of indexes) {
    if (kept.every((other) => kmBetween(places[index] as Place, places[other] as Place) >= DISTINCT_KM))
      kept.push(index);
  }
  return kept;
}

/** A square table with names in its first row and column, or a list with the three columns from, to and ms. */
function parseCsv(text: string): Matrix {
  const rows = rowsOf(text);
  const [header = [], ...body] = rows;
  const listed = msOf(header[2]) === null ? body : rows;
  const cells =
    header.length === 3
      ? listed.map(([from = "", to = "", cell]) => ({ from, to, cell }))
      : body.flatMap(([from = "", ...row]) => header.slice(1).map((to, at) => ({ from, to, cell: row[at] })));
  const names = new Map<string, string>();
  const samples = new Map<string, number[]>();
  for (const { from, to, cell = "" } of cells) {
    if (from === "" || to === "") continue;
    for (const name of [from, to]) if (!names.has(keyOf(name))) names.set(keyOf(name), name);
    if (/^(|-|–|n\/?a|nan|null)$/i.test(cell)) continue;
    const ms = msOf(cell);
    if (ms === null) throw new UnusableMatrix(`the cell from ${from} to ${to} is "${cell}", expected milliseconds`);
    // Some tables write 0 for a pair that was not measured.
    if (ms > 0) samples.getOrInsert(pairOf(from, to), []).push(ms);
  }
  const places = locate([...names.values()]);
  return matrixOf(places, (from, to) => {
    const known = samples.get(pairOf(places[from]?.name ?? "", places[to]?.name ?? "")) ?? [];
    return known.reduce((sum, ms) => sum + ms, 0) / known.length;
  });
}

const keyOf = (name: string): string => name.toLowerCase().replace(/\s+/g, "");
const pairOf = (a: string, b: string): string => [keyOf(a), keyOf(b)].sort().join("\n");

function msOf(cell = ""): number | null {
  const digits = /^(\d+(?:[.,]\d+)?)\s*(?:ms)?$/i.exec(cell)?.[1];
  return digits === undefined ? null : Number(digits.replace(",", "."));
}

function rowsOf(text: string): string[][] {
  const lines = text.split(/\r\n?|\n/).filter((line) => line.trim() !== "" && !line.startsWith("#"));
  const separator = ["\t", ";"].find((candidate) => lines[0]?.includes(candidate)) ?? ",";
  const outsideQuotes = new RegExp(`${separator}(?=(?:[^"]*"[^"]*")*[^"]*$)`);
  return lines.map((line) => line.split(outsideQuotes).map((cell) => cell.trim().replace(/^"(.*)"$/, "$1")));
}

const AZURE = new Map(Object.entries(AZURE_REGIONS).map(([name, position]) => [keyOf(name), position]));

/** MPREG's list of places supplies only coordinates. The round trips, which decide what is right, come from the file. */
function locate(names: readonly string[]): Place[] {
  const found = names.map((name) => ({ name, at: AZURE.get(keyOf(name)) ?? findPlace(name)?.coordinates }));
  const unknown = found.filter(({ at }) => !at).map(({ name }) => `"${name}"`);
  if (unknown.length > 0)
    throw new UnusableMatrix(
      `unknown places: ${unknown.join(", ")}. Expected a cloud region, a city, an airport code or coordinates such as "48.1,11.6"`,
    );
  return found.flatMap(({ name, at }) => (at ? [{ name, latitude: at.latitude, longitude: at.longitude }] : []));
}

/** Packets take the shortest way along the links. A node without coordinates joins its neighbours directly. */
function parseGraphml(text: string): Matrix {
  const keys = new Map(elements(text, "key").map(({ has }) => [has("id"), has("attr.name").toLowerCase()]));
  const nodes = elements(text, "node").map(({ has, inner }) => {
    const data = new Map(elements(inner, "data").map((item) => [keys.get(item.has("key")), item.inner.trim()]));
    const first = (...names: string[]): string | undefined => names.map((name) => data.get(name)).find(Boolean);
    const latitude = Number(first("latitude", "lat"));
    const longitude = Number(first("longitude", "lon", "lng"));
    return { id: has("id"), name: first("label", "name") ?? has("id"), latitude, longitude };
  });
  const isPlaced = ({ latitude, longitude }: Place): boolean => Math.abs(latitude) <= 90 && Math.abs(longitude) <= 180;
  const placed = nodes.filter(isPlaced);
  if (placed.length === 0) throw new UnusableMatrix("no node has the keys Latitude and Longitude");
  const neighbours = new Map(nodes.map(({ id }) => [id, new Set<string>()]));
  const link = (a: string, b: string): void => {
    neighbours.get(a)?.add(b);
    neighbours.get(b)?.add(a);
  };
  for (const { has } of elements(text, "edge")) link(has("source"), has("target"));
  for (const { id } of nodes.filter((node) => !isPlaced(node))) {
    const around = [...(neighbours.get(id) ?? [])];
    for (const a of around) for (const b of around) link(a, b);
  }
  return alongLinks(
    placed.map(({ name, latitude, longitude }) => ({ name, latitude, longitude })),
    (from, to) => (neighbours.get(placed[from]?.id ?? "")?.has(placed[to]?.id ?? "") ? FIBRE_DETOUR : null),
  );
}

function elements(xml: string, tag: string): { has: (attribute: string) => string; inner: string }[] {
  return [...xml.matchAll(new RegExp(`<${tag}(\\s[^>]*?)(?:/>|>(.*?)</${tag}>)`, "gs"))].map(
    ([, attributes = "", inner = ""]) => ({
      has: (attribute) => new RegExp(`\\s${attribute}\\s*=\\s*(["'])(.*?)\\1`).exec(attributes)?.[2] ?? "",
      inner,
    }),
  );
}

/** Floyd and Warshall's shortest paths. `detourOf` gives a link's length as a multiple of the distance, or null for no link. */
function alongLinks(places: readonly Place[], detourOf: (from: number, to: number) => number | null): Matrix {
  const ms = places.map((a, from) =>
    places.map((b, to) => {
      const detour = detourOf(from, to);
      return detour === null ? Infinity : ROUTER_MS + (detour * kmBetween(a, b)) / KM_PER_ROUND_TRIP_MS;
    }),
  );
  for (const [via, onward] of ms.entries()) {
    for (const row of ms) {
      for (const [to, rest] of onward.entries()) row[to] = Math.min(row[to] as number, (row[via] as number) + rest);
    }
  }
  return matrixOf(places, (from, to) => LOCAL_MS + (ms[from]?.[to] as number));
}

/** A made-up network. Each city is linked to the two nearest of the cities before it, by fibres with random detours. */
export function generatedMatrix(count: number, seed: number): Matrix {
  const roll = dice(seed, "network");
  const places = shuffled(DATA_CENTRES, roll).slice(0, count);
  const detours = places.map((place, index) => {
    const earlier = places.slice(0, index).map((other, at) => ({ at, km: kmBetween(place, other) }));
    const nearest = earlier.sort((a, b) => a.km - b.km).slice(0, 2);
    return new Map(nearest.map(({ at }) => [at, 1.15 + 0.5 * roll()]));
  });
  return alongLinks(places, (from, to) => detours[Math.max(from, to)]?.get(Math.min(from, to)) ?? null);
}

/** Appends places that the matrix may lack, such as those of hubs. Each has one fibre, to the nearest place of the matrix. */
export function withOutposts(matrix: Matrix, outposts: readonly Place[]): Matrix {
  const places = [...matrix.places, ...outposts];
  const entries = places.map((place) => {
    const at = indexOfNearest(matrix.places, place);
    return { at, ms: (FIBRE_DETOUR * kmBetween(place, matrix.places[at] as Place)) / KM_PER_ROUND_TRIP_MS };
  });
  return matrixOf(places, (from, to) => {
    const a = entries[from];
    const b = entries[to];
    if (!a || !b || kmBetween(places[from] as Place, places[to] as Place) === 0) return LOCAL_MS;
    return a.ms + msBetween(matrix, a.at, b.at) + b.ms;
  });
}
