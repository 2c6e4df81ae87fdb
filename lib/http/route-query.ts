/**
 * The parameters of a routing question. `GET /api/route` takes them from the query, the proxies from headers, and a local
 * router from its caller. The rules use no schema library, because loading one takes longer than a first route.
 */
import { byLabel } from "../../hub-core/base/cluster-labels.ts";
import { editDistance } from "../../hub-core/base/config/edit-distance.ts";
import { ID, optionNamed, TAG } from "../../hub-core/base/input/names.ts";
import { versionMatcher } from "../../hub-core/base/input/version-range.ts";
import { hash32 } from "../../hub-core/base/random.ts";
import { MAX_PATHS_OF_SERVICE } from "../../hub-core/catalog/routing/evidence.ts";
import { MAX_EXCLUDED, MAX_LIMIT, type RouteQuestion, STRATEGIES } from "../../hub-core/catalog/routing/index.ts";
import { MEASURED_FORM, measuredPathOf } from "../paths/measured-parameter.ts";
import { choice, decimal, Fault, list, name, type Parameter, text, whole } from "./parameters.ts";
import { joinTags, splitTags } from "./tag-list.ts";

const MAX_TAGS = 32;
const VERSION_FORM = "a version or a range: 1.2.3, 1.2, 1.x, ^1.2, ~1.2.3, >=1.2 <2, 1.x || 3.x";
const MAX_VERSION_LENGTH = 128;

const version: Parameter<string> = {
  schema: { type: "string", maxLength: MAX_VERSION_LENGTH },
  read(given) {
    if (given.length > MAX_VERSION_LENGTH) return new Fault(`at most ${MAX_VERSION_LENGTH} characters`);
    // An empty range matches every version, as in npm.
    const range = given.trim() === "" ? "*" : given;
    return versionMatcher(range) ? range : new Fault(VERSION_FORM);
  },
};

const MAX_STICKY_LENGTH = 256;
const shortKey = text(MAX_STICKY_LENGTH);

/** The router uses only the hash of a key. A long one, such as a session's cookie, must not fill the log of decisions. */
const sticky: Parameter<string> = {
  schema: { type: "string", minLength: 1 },
  read(given) {
    if (given === "") return new Fault("at least 1 character");
    return shortKey.read(given) instanceof Fault ? `hash-${hash32(given)}` : given;
  },
};

const commas = (items: string): string[] => items.split(",");

/** `test/routing/parameters.isolated.test.ts` sends each parameter along every path to a router. */
export const ROUTE_PARAMETERS = {
  service: name(ID),
  lat: decimal(-90, 90),
  lon: decimal(-180, 180),
  from: text(128),
  tags: list(name(TAG).read, MAX_TAGS, splitTags),
  tag: list(name(TAG).read, MAX_TAGS, (tag) => [tag]),
  version,
  namespace: name(ID),
  ...byLabel(() => name(ID)),
  exclude: list(name(ID).read, MAX_EXCLUDED, commas),
  measured: list((path) => measuredPathOf(path) ?? new Fault(MEASURED_FORM), MAX_PATHS_OF_SERVICE, commas),
  sticky,
  limit: whole(1, MAX_LIMIT),
  max_age_ms: whole(0),
  explain: choice(["0", "1"], (given, options) => options.find((option) => option === given)),
  strategy: choice(STRATEGIES, optionNamed),
};

export type ParameterName = keyof typeof ROUTE_PARAMETERS;
type Values = { [Name in ParameterName]: (typeof ROUTE_PARAMETERS)[Name] extends Parameter<infer T> ? T : never };
type AlwaysThere = "service" | keyof typeof ROUTE_DEFAULTS;

export type RouteQuery = Pick<Values, AlwaysThere> & {
  [Name in Exclude<ParameterName, AlwaysThere>]?: Values[Name] | undefined;
};

export const ROUTE_DEFAULTS = { limit: 3, explain: "0", strategy: "best" } as const;

export interface QueryFault {
  readonly name: ParameterName;
  readonly message: string;
}

/** A name from a request is a new string. V8 finds it in a map much faster than among an object's keys. */
const BY_NAME = new Map(
  Object.entries(ROUTE_PARAMETERS).map(([name, { read }]) => [name, { name: name as ParameterName, read }]),
);

export function isRouteParameter(name: string): boolean {
  return BY_NAME.has(name);
}

/** Reads each parameter once. Unknown names are ignored. */
export function readRouteQuery(given: Iterable<readonly [name: string, value: string]>): RouteQuery | QueryFault[] {
  const query: Partial<Record<ParameterName, unknown>> = { ...ROUTE_DEFAULTS };
  const faults: QueryFault[] = [];
  for (const [written, text] of given) {
    const parameter = BY_NAME.get(written);
    if (!parameter) continue;
    const value = parameter.read(text);
    if (value instanceof Fault) faults.push({ name: parameter.name, message: value.message });
    query[parameter.name] = value;
  }
  if (query.service === undefined) faults.push({ name: "service", message: "is missing" });
  if (faults.length === 0) faults.push(...contradictionsIn(query as RouteQuery));
  return faults.length > 0 ? faults : (query as RouteQuery);
}

/** The rules that concern more than one parameter. */
export function contradictionsIn({
  lat,
  lon,
  tag,
  tags,
}: Pick<RouteQuery, "lat" | "lon" | "tag" | "tags">): QueryFault[] {
  const faults: QueryFault[] = [];
  if ((lat === undefined) !== (lon === undefined)) faults.push({ name: "lat", message: "lat and lon go together" });
  if ((tag?.length ?? 0) + (tags?.length ?? 0) > MAX_TAGS)
    faults.push({ name: "tag", message: `at most ${MAX_TAGS} tags in tag and tags together` });
  return faults;
}

/** The part of a question that the query decides alone. */
export function constraintsIn(query: RouteQuery): Omit<RouteQuestion, "position" | "decisionId"> {
  return {
    service: query.service,
    tags: query.tag ? [...(query.tags ?? []), ...query.tag] : (query.tags ?? []),
    version: query.version ?? null,
    namespace: query.namespace ?? null,
    ...byLabel((label) => query[label] ?? null),
    exclude: query.exclude ?? [],
    sticky: query.sticky ?? null,
    limit: query.limit,
    maxAgeMs: query.max_age_ms ?? null,
    explain: query.explain === "1",
    strategy: query.strategy,
  };
}

/** Returns the query of `GET /api/route` that asks a proxy's question. */
export function encodeQuestion(question: RouteQuestion): URLSearchParams {
  const { position, tags, exclude } = question;
  const query: Record<ParameterName, string | number | null> = {
    service: question.service,
    lat: position.latitude,
    lon: position.longitude,
    // The position and the tags include these two.
    from: null,
    tag: null,
    tags: tags.length > 0 ? joinTags(tags) : null,
    version: question.version,
    namespace: question.namespace,
    ...byLabel((label) => question[label] ?? null),
    exclude: exclude.length > 0 ? exclude.join() : null,
    // The caller of a proxy cannot state measurements.
    measured: null,
    sticky: question.sticky,
    limit: question.limit,
    max_age_ms: question.maxAgeMs,
    explain: question.explain ? 1 : 0,
    strategy: question.strategy,
  };
  return new URLSearchParams(
    Object.entries(query).flatMap(([name, value]) => (value === null ? [] : [[name, `${value}`]])),
  );
}

const MOST_NAMED = 16;
const LONGEST_NAME = 64;
/** Spares the usual request the parsing of its query. */
const MAY_HAVE_UNKNOWN = new RegExp(`[?&](?!(?:${Object.keys(ROUTE_PARAMETERS).join("|")})=)`);

export function ignoredAmong(names: Iterable<string>): string[] {
  const unknown = [...new Set(names)].filter((name) => name !== "" && !isRouteParameter(name));
  return unknown.slice(0, MOST_NAMED).map((name) => name.slice(0, LONGEST_NAME));
}

/** Returns null if the URL has no unknown parameter. */
export function ignoredIn(url: string): string[] | null {
  const names = MAY_HAVE_UNKNOWN.test(url) ? ignoredAmong(new URL(url).searchParams.keys()) : [];
  return names.length > 0 ? names : null;
}

const FILTERS = [
  "tags",
  "version",
  "namespace",
  ...Object.keys(byLabel(() => null)),
  "exclude",
  "sticky",
  "max_age_ms",
];
const lettersOf = (name: string): string => name.toLowerCase().replace(/[-_]/g, "");

const FILTER_LETTERS = FILTERS.map((filter) => ({ filter, letters: lettersOf(filter) }));

/** Returns the filter that is at most one typo away from the name. */
export function filterMeant(name: string): string | undefined {
  const typed = lettersOf(name);
  // The lengths spare each visit the comparisons for its other headers.
  return FILTER_LETTERS.find(
    ({ letters }) => Math.abs(letters.length - typed.length) <= 1 && editDistance(typed, letters) <= 1,
  )?.filter;
}

/** Finds an unknown parameter that is one typo away from a filter. Without that filter, a route would be wrong. */
export function misspeltFilter(ignored: readonly string[]): { readonly path: string; readonly message: string } | null {
  for (const name of ignored) {
    const meant = filterMeant(name);
    if (meant) return { path: `query.${name}`, message: `is unknown. Did you mean ${meant}?` };
  }
  return null;
}
