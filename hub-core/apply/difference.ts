/** Lists what an apply changes. The order of hosts, services, clusters and keys makes no difference. */
import type { Declaration } from "../services/declaration/declaration.ts";
import type { DeclarationChange } from "./answers.ts";
import { withoutSecrets } from "./secrets.ts";

/** Values as text, by a path such as `check.path`. */
type Fields = ReadonlyMap<string, string>;
type Described = ReadonlyMap<string, Fields>;
type Sides = readonly [before: Described, after: Described];

const SECRET = "(secret)";
const PAGE_TEXT = "when_down.html";

export function differenceOf(before: Declaration, after: Declaration): DeclarationChange[] {
  const shownBefore = withoutSecrets(before, SECRET);
  const shownAfter = withoutSecrets(after, SECRET);
  const about = (kind: DeclarationChange["kind"], of: (declaration: Declaration) => Described): DeclarationChange[] =>
    changesOf(kind, [of(before), of(after)], [of(shownBefore), of(shownAfter)]);
  return [
    ...about("namespace", topLevelOf),
    ...about("site", sitesOf),
    ...about("service", servicesOf),
    ...about("cluster", clustersOf),
    ...about("receiver", receiversOf),
  ];
}

function topLevelOf({ namespace, sites, services, pages, notifications, ...rest }: Declaration): Described {
  return new Map([[namespace, fieldsOf(rest)]]);
}

function sitesOf({ sites, pages }: Declaration): Described {
  return new Map(
    sites.flatMap(({ hosts, paths, ...site }) => {
      const fields = fieldsOf({
        ...site,
        paths: Object.fromEntries(paths.map(({ prefix, service, ...rest }) => [prefix, [service, ...optionsOf(rest)]])),
        [PAGE_TEXT]: site.when_down && pages[site.when_down.page],
      });
      return hosts.map((host) => [host, fields] as const);
    }),
  );
}

function servicesOf({ services }: Declaration): Described {
  return new Map(services.map(({ name, clusters: _, ...service }) => [name, fieldsOf(service)]));
}

function clustersOf({ services }: Declaration): Described {
  return new Map(
    services.flatMap(({ name: service, clusters }) =>
      clusters.map(({ id, ...cluster }) => {
        const endpoints = cluster.endpoints.map(({ url, ...rest }) =>
          [url, ...optionsOf(rest).map((option) => `(${option})`)].join(" "),
        );
        return [id, fieldsOf({ service, ...cluster, endpoints })] as const;
      }),
    ),
  );
}

function receiversOf({ notifications = [] }: Declaration): Described {
  return new Map(notifications.map(({ name, ...receiver }) => [name, fieldsOf(receiver)]));
}

/** The further keys of an entry that is shown on one line, such as `strip` or `weight 2`. */
function optionsOf(entry: object): string[] {
  const set = [...fieldsOf(entry)].filter(([name, value]) => name !== "strip" || value === "true");
  return set.map(([name, value]) => (value === "true" ? name : `${name} ${value}`));
}

function fieldsOf(object: object, prefix = "", fields = new Map<string, string>()): Fields {
  for (const [name, value] of Object.entries(object)) {
    if (Array.isArray(value) && typeof value[0] !== "object") fields.set(prefix + name, value.join(", "));
    else if (typeof value === "object") fieldsOf(value, `${prefix}${name}.`, fields);
    else if (value !== undefined) fields.set(prefix + name, String(value));
  }
  return fields;
}

function changesOf(kind: DeclarationChange["kind"], [before, after]: Sides, [from, to]: Sides): DeclarationChange[] {
  return [...new Set([...after.keys(), ...before.keys()])].flatMap((name): DeclarationChange[] => {
    const old = before.get(name);
    const wanted = after.get(name);
    if (!wanted) return [{ action: "remove", kind, name, fields: [] }];
    const fields = [...new Set([...wanted.keys(), ...(old?.keys() ?? [])])]
      .filter((field) => old?.get(field) !== wanted.get(field))
      .map((field) => ({ field, from: shown(field, old, from.get(name)), to: shown(field, wanted, to.get(name)) }));
    return fields.length === 0 ? [] : [{ action: old ? "change" : "add", kind, name, fields }];
  });
}

function shown(field: string, all: Fields | undefined, visible: Fields | undefined): string | null {
  if (!all?.has(field)) return null;
  const value = visible?.get(field) ?? SECRET;
  return field === PAGE_TEXT ? `(${value.length} characters)` : value;
}
