/** Carries the user's edits of wrangler.toml into a newly generated one, with a three-way merge. */
import { isDeepStrictEqual } from "node:util";
import { parse, stringify, type TomlTable, type TomlValue } from "smol-toml";
import { withoutGuard } from "./account-guard.ts";

/** The user's wrangler.toml, and the generated version that it was based on. */
export interface EditedConfig {
  readonly edited: TomlTable;
  readonly base: TomlTable;
}

/** Keys that are always regenerated, because the code depends on them and an update of MPREG may change them. */
const MANAGED =
  /^(env\.[^.]+\.)?(name|main|build|compatibility_date|alias|assets|rules|migrations|durable_objects|vars\.MPREG_(REGION|BUILD))$|^workers_dev$/;

/** smol-toml cannot write comments, so the key of a copied setting has this prefix until the text is complete. */
const COPY = "mpreg-copy-";
const COPY_TO_MARK = new RegExp(`^${COPY}(\\S+) = (.+)$`, "gm");
/** The comment repeats the value, so a copy that the user has changed no longer matches. */
const UNCHANGED_COPY = /^[ \t]*\S+ *= *(\S.*?) +# copied: \1 *$/gm;

type Value = TomlValue | undefined;

/** Omits the settings that `withOwnSettings` copied into regions, so that they follow later changes at the top level. */
export function parseEdited(toml: string): TomlTable {
  return withoutGuard(parse(toml.replace(UNCHANGED_COPY, "")), toml);
}

export function withOwnSettings(generated: string, own: EditedConfig | null): string {
  if (own === null) return generated;
  const fresh = parse(generated);
  const config = merged(own.base, own.edited, fresh, []) as TomlTable;
  const settings = stringify(withCompleteRegions(config, fresh)).replace(COPY_TO_MARK, "$1 = $2 # copied: $2");
  if (settings === stringify(fresh)) return generated;
  const [heading = ""] = /^(#.*\n)*/.exec(generated) ?? [];
  return heading + settings;
}

/** False if the file differs only in what is always regenerated, as it does after an update of MPREG. */
export function hasOwnSettings({ base, edited }: EditedConfig): boolean {
  return stringify(merged(base, edited, base, [])) !== stringify(base);
}

/** In wrangler, a region's table or list replaces the top-level one, so it must repeat the settings that MPREG needs. */
function withCompleteRegions(config: TomlTable, generated: TomlTable): TomlTable {
  const complete = (region: TomlTable): TomlTable => {
    const { observability, compatibility_flags: flags, triggers } = region;
    const crons = tableOf(generated.triggers).crons;
    return {
      ...region,
      ...(isTable(observability) && {
        observability: filled(observability, inherited(observability, tableOf(config.observability))),
      }),
      ...(Array.isArray(flags) && { compatibility_flags: union(flags, generated.compatibility_flags) }),
      ...(isTable(triggers) && { triggers: { ...triggers, crons: union(triggers.crons, crons) } }),
    };
  };
  const regions = Object.entries(tableOf(config.env)).map(([id, region]) => [
    id,
    isTable(region) && id in tableOf(generated.env) ? complete(region) : region,
  ]);
  return { ...config, env: Object.fromEntries(regions) };
}

/** Omits the keys of `logs` and `traces` that would override what the region sets directly under `observability`. */
function inherited(region: TomlTable, top: TomlTable): TomlTable {
  const without = (table: Value, keys: readonly string[]): TomlTable =>
    Object.fromEntries(Object.entries(tableOf(table)).filter(([key]) => !keys.includes(key)));
  return {
    ...top,
    logs: without(top.logs, Object.keys(region)),
    traces: region.enabled === false ? { ...tableOf(top.traces), enabled: false } : tableOf(top.traces),
  };
}

function filled(own: TomlTable, top: TomlTable): TomlTable {
  const result = { ...own };
  for (const [key, value] of Object.entries(top)) {
    const set = own[key];
    if (isTable(value) && (set === undefined || isTable(set))) result[key] = filled(set ?? {}, value);
    else if (set === undefined) result[COPY + key] = value;
  }
  return result;
}

function union(own: Value, needed: Value): TomlValue[] {
  return [...new Set([...listOf(own), ...listOf(needed)])];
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
  const nameOf = (item: TomlValue): TomlValue =>
    isTable(item) ? (item.name ?? item.binding ?? item.pattern ?? item) : item;
  const added = fresh.filter((item) => !has(base, item));
  const kept = edited.filter((item) => (has(fresh, item) || !has(base, item)) && !has(added.map(nameOf), nameOf(item)));
  return [...kept, ...fresh.filter((item) => !has(kept.map(nameOf), nameOf(item)))];
}

function listOf(value: Value): TomlValue[] {
  return Array.isArray(value) ? value : [];
}

function tableOf(value: Value): TomlTable {
  return isTable(value) ? value : {};
}

function isTable(value: Value): value is TomlTable {
  return typeof value === "object" && !Array.isArray(value) && !(value instanceof Date);
}
