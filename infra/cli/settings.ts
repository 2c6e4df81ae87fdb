/** A hub's settings under the names and in the units of the configuration file, as `mpreg config` shows and changes them. */

import type { HubSettings } from "../../client/answers.ts";
import { fromText } from "../../hub-core/base/config/from-text.ts";
import { hotSettings } from "../../hub-core/base/config/hot-settings.ts";
import { bareSchema, knownKeys, schemaAt } from "../../hub-core/base/config/schema-walk.ts";
import { type Unit, unitOf } from "../../hub-core/base/config/units.ts";
import { unified } from "../../hub-core/base/input/names.ts";
import { plainNumber } from "../../hub-core/base/json/exact-json.ts";
import { usageError } from "../base/errors.ts";
import { suggestion } from "./parse-name.ts";
import { durationMs } from "./parse-time.ts";

export type Sections = Readonly<Record<string, Readonly<Record<string, unknown>>>>;

export interface Setting {
  readonly name: string;
  readonly value: unknown;
  readonly unit: "s" | null;
  /** `agreed` if a ballot set the value. `file` if it comes from the configuration file or the profile's defaults. */
  readonly source: "agreed" | "file";
  readonly changeable: boolean;
}

/** The strong key that has the agreed settings. */
export const CONFIG_KEY = "mpreg/config";

/** The settings that can change while hubs run. */
export const CHANGEABLE: readonly string[] = knownKeys(hotSettings, []).flatMap((section) =>
  knownKeys(hotSettings, [section]).map((key) => `${section}.${key}`),
);

/** Maps a setting's name in the API to its name in the configuration file, where the two differ. */
const NAME_IN_FILE: Readonly<Record<string, string>> = {
  "registry.health_check_interval": "monitoring.health_check_interval",
};

export function settingsOf({ effective, agreed }: HubSettings): Setting[] {
  return Object.entries(effective).flatMap(([section, values]) =>
    Object.entries(values).map(([field, value]): Setting => {
      const key = field.replace(/_ms$/, "");
      const name = NAME_IN_FILE[`${section}.${key}`] ?? `${section}.${key}`;
      const isTime = key !== field && typeof value === "number";
      return {
        name,
        value: isTime ? value / 1_000 : withoutEmptyFields(value),
        unit: isTime ? "s" : null,
        source: agreed[section]?.[key] === undefined ? "file" : "agreed",
        changeable: CHANGEABLE.includes(name),
      };
    }),
  );
}

/** Hubs report an omitted field of a split as `null` or `[]`, which `config set` and the file would refuse. */
function withoutEmptyFields(value: unknown): unknown {
  const isEmpty = (field: unknown): boolean => field === null || (Array.isArray(field) && field.length === 0);
  return JSON.parse(JSON.stringify(value, (key, field: unknown) => (key !== "" && isEmpty(field) ? undefined : field)));
}

/** One setting, or all of a section. */
export function selected(settings: readonly Setting[], typed: string): Setting[] {
  const found = settings.filter(({ name }) => unified(`${name}.`).startsWith(unified(`${typed}.`)));
  if (found.length > 0) return found;
  const names = settings.map(({ name }) => name);
  throw usageError(`hubs report no setting ${typed}${suggestion(typed, names)}: leave out the name to list all`);
}

export function changeableName(typed: string): string {
  const name = CHANGEABLE.find((each) => unified(each) === unified(typed));
  if (name !== undefined) return name;
  if (typed.includes("/"))
    throw usageError(`${typed} looks like a key, not a setting. To write it, run mpreg state put`);
  const head = `${typed} is not a setting that can change while hubs run${suggestion(typed, CHANGEABLE)}. These can:`;
  const others = "Change any other setting in your federation file, and then deploy or start the federation again.";
  throw usageError(`${[head, ...CHANGEABLE].join("\n  ")}\n${others}`);
}

/** Accepts what the file accepts, except that a time needs its unit, as it does after a flag. */
export function parseSetting(name: string, text: string): unknown {
  // This call throws, with the same advice as for a flag.
  if (unitOfSetting(name) === "seconds" && Number(text) > 0) durationMs(text, name);
  const value = settingIn(name, text);
  checkSetting(name, value, text);
  return value;
}

/** The result may be invalid. */
export function settingIn(name: string, text: string): unknown {
  return fromText(schemaAt(hotSettings, name.split(".")), text, true).value;
}

/** `text` stands for the value in the error. */
export function checkSetting(name: string, value: unknown, text: string): void {
  const { error } = hotSettings.safeParse(withSetting({}, name, value));
  if (!error) return;
  const reasons = error.issues.map((issue) => `${issue.path.join(".")}: ${issue.message}`);
  const unit = unitOfSetting(name);
  const units = unit ? [`These limits are in ${unit}`] : [];
  throw usageError([`${name} cannot be ${text}`, ...reasons, ...units].join("\n  "));
}

function unitOfSetting(name: string): Unit | null {
  const schema = schemaAt(hotSettings, name.split("."));
  return schema ? unitOf(bareSchema(schema)) : null;
}

/** A value of `undefined` removes the setting, and also its section if that becomes empty. */
export function withSetting(agreed: Sections, name: string, value: unknown): Sections {
  const [section = "", key = ""] = name.split(".");
  const { [section]: before, ...others } = agreed;
  const entries = Object.entries({ ...before, [key]: value }).filter(([, each]) => each !== undefined);
  return entries.length === 0 ? others : { ...others, [section]: Object.fromEntries(entries) };
}

/** The paths of the fields, at any depth, that a new value lacks. */
export function lostFields(before: unknown, after: unknown, path = ""): string[] {
  return Object.entries(entriesOf(before)).flatMap(([name, value]) =>
    Object.hasOwn(entriesOf(after), name) ? lostFields(value, entriesOf(after)[name], `${path}${name}.`) : path + name,
  );
}

export function entriesOf(value: unknown): Readonly<Record<string, unknown>> {
  const isMapping = typeof plainNumber(value) === "object" && value !== null && !Array.isArray(value);
  return isMapping ? (value as Record<string, unknown>) : {};
}
