/** Names the key that the user probably means. A command never rewrites the name that was typed. */
import { editDistance } from "../../../../hub-core/base/config/edit-distance.ts";
import { booleanIn } from "../../../../hub-core/base/input/boolean-text.ts";
import { within } from "../../../../lib/waits.ts";
import type { Target } from "../../../base/api.ts";
import { quoted } from "../../../base/quoted.ts";
import { progress } from "../../output.ts";
import { commandNamespace } from "../../project.ts";
import { LOOK_UP_WITHIN_MS, lookUp } from "../look-up.ts";
import { isFlag } from "./key-guards.ts";
import { regionalScopes, scopeName } from "./scopes.ts";

interface Place {
  readonly scope?: string | undefined;
  readonly consistency?: string | undefined;
}

interface Listed {
  readonly key: string;
  /** A scope, or `eventual`. */
  readonly store: string;
}

const EVENTUAL = "eventual";
const PAGE = "200";
/** In a shorter name, one other letter is usually another word. */
const SHORTEST_MISSPELT = 5;

/** Returns a sentence if the key or prefix is outside the folder's namespace. */
async function namespaceHint(key: string, value?: unknown): Promise<string | undefined> {
  const namespace = await commandNamespace();
  if (namespace === undefined) return undefined;
  if (key === namespace || key.startsWith(`${namespace}/`) || key.startsWith("mpreg/")) return undefined;
  const outside = `${key} is outside this folder's namespace ${namespace}, so a Worker of that namespace cannot read it.`;
  if (typeof value === "string" && value.startsWith(`${namespace}/`) && !key.includes("/"))
    return `${outside} The key comes before the value. Did you mean ${quoted(value)} ${quoted(key)}?`;
  const separator = [".", ":", "\\"].find((each) => key.startsWith(namespace + each)) ?? "/";
  const [first = "", ...rest] = key.replace(/^\/+/, "").split(separator);
  const isMisspelt = rest.length > 0 && editDistance(first.toLowerCase(), namespace.toLowerCase()) <= 1;
  const meant = [namespace, ...(isMisspelt ? [] : [first]), ...rest].join("/");
  return `${outside} Did you mean ${meant}?`;
}

export async function warnIfOutside(key: string, value?: unknown): Promise<boolean> {
  const hint = await namespaceHint(key, value);
  if (hint) progress(`warning: ${hint}`);
  return hint !== undefined;
}

/** Explains why a key was not found. */
export async function absenceHint(target: Target, key: string, place: Place): Promise<string | undefined> {
  const regions = await within(
    LOOK_UP_WITHIN_MS,
    regionalScopes(target).catch(() => null),
  );
  const listed = await keysNear(target, key, ["global", EVENTUAL, ...(regions ?? [])]);
  const prefix = key.replace(/\/?\*+$|\/$|$/, "/");
  if (key.includes("*") || listed.some((each) => each.key.startsWith(prefix)))
    return `This command takes one key, not a prefix. mpreg state list ${quoted(key.replace(/\*.*/, ""))} lists the keys that begin so.`;
  const similar = similarKey(key, place, listed);
  return similar ? `Did you mean ${similar}?` : namespaceHint(key);
}

/** A write to a misspelt name succeeds, and leaves the key that was meant as it is. */
export async function warnOfNewKey(target: Target, key: string, value: unknown, place: Place): Promise<void> {
  const similar = similarKey(key, place, await keysNear(target, key, [...new Set(["global", storeOf(place)])]));
  if (similar) progress(`warning: ${key} is a new key. Did you mean ${similar}?`);
  if (storeOf(place) !== EVENTUAL && typeof value === "object" && value !== null && "type" in value && "op" in value)
    progress(`note: ${key} holds this object itself. An operation needs --consistency eventual.`);
  if (!isFlag(key)) return;
  if (!similar && storeOf(place).startsWith("region:"))
    progress(`warning: state.flag reads only global keys, so it does not see this ${key}.`);
  if (typeof value === "string" && value !== "" && booleanIn(value) === undefined)
    progress(
      `note: ${key} holds a text, for which a boolean flag returns its fallback. For a switch, write true or false.`,
    );
}

function storeOf({ scope = "global", consistency }: Place): string {
  return consistency === EVENTUAL ? EVENTUAL : scope;
}

/** Reads the key's folder, its namespace and the top of each store, because a typo may be in any segment. */
async function keysNear(target: Target, key: string, stores: readonly string[]): Promise<Listed[]> {
  const prefixes = new Set([key.slice(0, key.lastIndexOf("/") + 1), key.slice(0, key.indexOf("/") + 1), ""]);
  const pages = stores.flatMap((store) =>
    [...prefixes].map(async (prefix) => {
      const where =
        store === EVENTUAL ? ({ consistency: EVENTUAL } as const) : ({ consistency: "stale", scope: store } as const);
      const page = await lookUp(target, ({ api }) => api.state.$get({ query: { ...where, prefix, limit: PAGE } }));
      return (page?.keys ?? []).map((each) => ({ key: each.key, store }));
    }),
  );
  return (await Promise.all(pages)).flat();
}

/** Returns the name, with the flag that selects its store. */
function similarKey(key: string, place: Place, listed: readonly Listed[]): string | undefined {
  const own = storeOf(place);
  const found =
    listed.find((each) => each.key === key && each.store !== own) ??
    listed
      .filter((each) => each.key !== key && isNearMiss(key, each.key))
      .sort((a, b) => editDistance(key, a.key) - editDistance(key, b.key))[0];
  if (!found || found.store === own) return found?.key;
  if (found.store === EVENTUAL) return `${found.key} with --consistency eventual`;
  return `${found.key} with ${own === EVENTUAL ? "--consistency strong " : ""}--scope ${scopeName(found.store)}`;
}

function isNearMiss(typed: string, known: string): boolean {
  const a = folded(typed);
  const b = folded(known);
  if (a === b || b.slice(b.indexOf("/") + 1) === a) return true;
  // Keys such as jobs/1 and jobs/2 are a series.
  if (a.replace(/\D/g, "") !== b.replace(/\D/g, "") || Math.abs(a.length - b.length) > 1) return false;
  const words = a.split("/");
  const knownWords = b.split("/");
  const at = words.findIndex((word, i) => word !== knownWords[i]);
  const length = Math.max(words[at]?.length ?? 0, knownWords[at]?.length ?? 0);
  return length >= SHORTEST_MISSPELT && editDistance(a, b) === 1;
}

/** Letter case, the kind of separator and outer slashes do not count. */
function folded(key: string): string {
  return key
    .toLowerCase()
    .replace(/[\s_.:/\\-]+/g, "/")
    .replace(/^\/|\/$/g, "");
}
