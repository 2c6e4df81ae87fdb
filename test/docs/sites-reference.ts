/** The tables of keys in docs/reference/SITES-FILE.md. */
import { z } from "zod";
import { CHECK } from "../../hub-core/base/config/keys/check.ts";
import { fileSchemaOf, inFile } from "../../hub-core/base/config/keys/file-form.ts";
import { defaultOf, type Keys, mappingIn } from "../../hub-core/base/config/keys/key.ts";
import { bareSchema } from "../../hub-core/base/config/schema-walk.ts";
import { withUnit } from "../../hub-core/base/config/units.ts";
import { CLUSTER, DNS, RECEIVER, SERVICE, SITE, TOP_LEVEL } from "../../hub-core/services/declaration/keys.ts";
import { valuesOf } from "./configuration-reference.ts";
import { table } from "./markdown.ts";

/** The keys of every other mapping follow their parent's row. */
const TABLES: Readonly<Record<string, Keys>> = {
  "the top level": TOP_LEVEL,
  "a site": SITE,
  "a service": SERVICE,
  "a cluster": CLUSTER,
  "a check": CHECK,
  "a receiver": RECEIVER,
  dns: DNS,
};

export function withSiteKeys(page: string): string {
  return Object.entries(TABLES).reduce((text, [title, keys]) => {
    const comment = `<!-- The keys of ${title}, from npm run generate sites -->`;
    if (!text.includes(comment)) throw new Error(`The page lacks the comment ${comment}.`);
    const generated = table(["key", "values", "meaning", "default"], rowsOf(keys, ""));
    return text.replace(new RegExp(`${comment}\n\n(.+\n)+`), () => `${comment}\n\n${generated}\n`);
  }, page);
}

function rowsOf(keys: Keys, prefix: string): string[][] {
  const { shape } = fileSchemaOf(keys);
  return Object.entries(keys).flatMap(([stored, key]) => {
    const { name, unit } = inFile(stored);
    const schema = bareSchema(key.schema);
    const usual = defaultOf(key);
    const below = mappingIn(key.schema)?.keys;
    const most = schema instanceof z.ZodArray && z.toJSONSchema(schema, { io: "input" }).maxItems;
    const isRequired = !z.safeParse(shape[name], undefined).success;
    const isEmpty = usual === undefined || typeof usual === "object";
    const row = [
      `\`${prefix}${name}\`${isRequired ? " (required)" : ""}${key.isSecret ? " **secret**" : ""}`,
      `${valuesOf(shape[name])}${most ? ` of up to ${most}` : ""}`,
      key.meaning,
      isEmpty ? (key.otherwise ?? "") : unit ? withUnit(Number(usual), unit) : `\`${usual}\``,
    ];
    if (!below || Object.values(TABLES).includes(below)) return [row];
    return [row, ...rowsOf(below, `${prefix}${name}${schema instanceof z.ZodArray ? "[]" : ""}.`)];
  });
}
