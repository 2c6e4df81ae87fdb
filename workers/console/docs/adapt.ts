/** Adapts the edge's OpenAPI document to the viewer. */

interface Operation {
  readonly description?: string;
  readonly tags?: readonly string[];
  readonly security?: readonly { readonly bearer?: readonly string[] }[];
}

export interface ApiDocument {
  readonly servers: readonly { readonly url: string }[];
  readonly paths: Readonly<Record<string, Readonly<Record<string, Operation>>>>;
}

/** The viewer lists operations in the document's order, which is that in which the edge matches them. */
const FIRST_PATHS = ["/api/clusters", "/api/route", "/api/state/{key}"];
const TAGS = ["Registry", "Routing", "State", "Watch", "Health", "Consensus", "Sites", "Administration", "Gossip"];

/** `edge` is the edge's URL. The document's own URLs lack the sub-path of a reverse proxy. */
export function adapt(described: ApiDocument, edge: string): ApiDocument {
  return {
    ...described,
    servers: described.servers.map((server) => ({ ...server, url: (edge + server.url).replace(/\/$/, "") })),
    paths: mapValues(byTask(described.paths), (operations) => mapValues(operations, withRole)),
  };
}

/** Begins with the calls of the first day, and ends with those between hubs. */
function byTask(paths: ApiDocument["paths"]): ApiDocument["paths"] {
  const rank = (names: readonly string[], name = ""): number => [...names, name].indexOf(name);
  const ranked = Object.entries(paths).map((entry) => ({
    entry,
    tag: rank(TAGS, Object.values(entry[1])[0]?.tags?.[0]),
    path: rank(FIRST_PATHS, entry[0]),
  }));
  return Object.fromEntries(ranked.sort((a, b) => a.tag - b.tag || a.path - b.path).map(({ entry }) => entry));
}

/** The viewer names the kind of token that an operation needs, but not its role. */
function withRole(operation: Operation): Operation {
  const role = operation.security?.[0]?.bearer?.[0];
  if (role === undefined) return operation;
  return { ...operation, description: `Needs at least the role \`${role}\`.\n\n${operation.description ?? ""}` };
}

function mapValues<T>(record: Readonly<Record<string, T>>, change: (value: T) => T): Record<string, T> {
  return Object.fromEntries(Object.entries(record).map(([key, value]) => [key, change(value)]));
}
