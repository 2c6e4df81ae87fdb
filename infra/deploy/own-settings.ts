/** Carries the user's edits of wrangler.toml into a newly generated one, with a three-way merge. */
import { isDeepStrictEqual } from "node:util";
import { parse, stringify, type TomlTable, type TomlValue } from "smol-toml";

/** The user's wrangler.toml, and the generated version that it was based on. */
export interface EditedConfig {
  readonly edited: TomlTable;
  readonly base: TomlTable;
}

/**
 * Keys that are always regenerated, because the code depends on them and an old value may come from an earlier version
 * of MPREG.
 */
const MANAGED =
  /^(env\.[^.]+\.)?(name|main|build|compatibility_date|alias|assets|rules|migrations|durable_objects|vars\.MPREG_(REGION|BUILD))$/;

type Value = TomlValue | undefined;

export function withOwnSettings(generated: string, own: EditedConfig | null): string {
  if (own === null) return generated;
  const fresh = parse(generated);
  const settings = stringify(merged(own.base, own.edited, fresh, []));
  if (settings === stringify(fresh)) return generated;
  const [heading = ""] = /^(#.*\n)*/.exec(generated) ?? [];
  return heading + settings;
}

/** False if the file differs only in what is always regenerated, as it does after an update of MPREG. */
export function hasOwnSettings({ base, edited }: EditedConfig): boolean {
  return stringify(merged(base, edited, base, [])) !== stringify(base);
}

function merged(base: Value, edited: Value, fresh: Value, path: readonly string[]): Value {
  if (edited === undefined || isDeepStrictEqual(base, edited) || MANAGED.test(path.join("."))) return fresh;
  if (base === undefined && fresh === undefined) return edited;
  if (Array.isArray(edited)) return mergedList(listOf(base), edited, listOf(fresh));
  if (isTable(edited) && isTable(fresh)) {
    const entries = Object.keys({ ...fresh, ...edited }).map((key) => [
      key,
      merged(isTable(base) ? base[key] : undefined, edited[key], fresh[key], [...path, key]),
    ]);
    return Object.fromEntries(entries.filter(([, value]) => value !== undefined));
  }
  // Keep the user's edit unless the generated value has changed too.
  return isDeepStrictEqual(base, fresh) ? edited : fresh;
}

/** Applies the federation file's additions and removals to the user's list. */
function mergedList(base: TomlValue[], edited: TomlValue[], fresh: TomlValue[]): TomlValue[] {
  const has = (list: TomlValue[], item: TomlValue): boolean => list.some((each) => isDeepStrictEqual(each, item));
  const nameOf = (item: TomlValue): TomlValue => (isTable(item) ? (item.name ?? item.pattern ?? item) : item);
  const added = fresh.filter((item) => !has(base, item));
  const kept = edited.filter((item) => (has(fresh, item) || !has(base, item)) && !has(added.map(nameOf), nameOf(item)));
  return [...kept, ...fresh.filter((item) => !has(kept.map(nameOf), nameOf(item)))];
}

function listOf(value: Value): TomlValue[] {
  return Array.isArray(value) ? value : [];
}

function isTable(value: Value): value is TomlTable {
  return typeof value === "object" && !Array.isArray(value) && !(value instanceof Date);
}
