/** Converts text to the type that its key expects: quoted numbers, `yes` to true, `INFO` to info, `30s` to 30. */
import { z } from "zod";
import { booleanIn } from "../input/boolean-text.ts";
import { optionNamed } from "../input/names.ts";
import { textFieldOf } from "../input/text-fields.ts";
import { fieldValue, cleaned as stripped, type TypedKind } from "../input/typed-value.ts";
import { parseJson } from "../json/parse-json.ts";
import { bareSchema, fieldIn, schemaBelow } from "./schema-walk.ts";
import { factorOf, type Unit, unitOf } from "./units.ts";

export interface Read {
  /** A text that cannot be read as the type is returned unchanged, so that the schema refuses it. */
  readonly value: unknown;
  /** Describes an invalid character. The error message puts this after the key's name. */
  readonly fault?: string;
}

/**
 * Converts `text` to the type that `schema` expects. `isOutside` means that the text comes from a variable or flag, and
 * may therefore encode a list or mapping.
 */
export function fromText(schema: z.core.$ZodType | undefined, text: string, isOutside: boolean): Read {
  if (schema === undefined) return { value: text };
  const form = textFieldOf(schema)?.form;
  if (form) return cleaned(isOutside ? unwrapped(text, form) : text, form);
  if (form === null || schema instanceof z.ZodString) return { value: text };
  const typed = text.trim();
  if (schema instanceof z.ZodNumber) return { value: numberIn(typed, unitOf(schema)) ?? text };
  if (schema instanceof z.ZodBoolean) return { value: booleanIn(typed) ?? text };
  if (schema instanceof z.ZodEnum) return { value: optionNamed(typed, schema.options) ?? text };
  if (schema instanceof z.ZodLiteral) return { value: optionNamed(typed, [...schema.values]) ?? text };
  if (schema instanceof z.ZodUnion) {
    const all = schema.options.map((option) => ({ option, ...fromText(bareSchema(option), text, isOutside) }));
    const valid = all.find(({ option, value, fault }) => fault === undefined && z.safeParse(option, value).success);
    // If no option fits, the first one says what is wrong with the text.
    const { value, fault } = valid ?? { ...all[0], value: text };
    return fault === undefined ? { value } : { value, fault };
  }
  if (!isOutside) return { value: text };
  const read = collectionIn(schema, typed);
  return typed === typed.normalize("NFKC") ? read : { ...read, value: withPlainNames(schema, read.value) };
}

/** Docker's --env-file keeps the quotes around a variable's value, and a shell keeps the CR of a Windows file. */
function unwrapped(text: string, form: TypedKind): string {
  if (form === "line") return /^(["'`])((?:(?!\1).)*)\1$/.exec(text.trim())?.[2] ?? text.replace(/[\r\n]+$/, "");
  return form === "tag" || form === "header" ? stripped(text, "name").value : text;
}

/** Makes the full-width letters of names ordinary ones. In `Team² <a@b.example>`, only the address is a name. */
function withPlainNames(schema: z.core.$ZodType | undefined, value: unknown): unknown {
  if (typeof value === "string" && fieldIn(schema)?.kind === "name") {
    const start = value.lastIndexOf("<") + 1;
    return value.slice(0, start) + value.slice(start).normalize("NFKC");
  }
  if (schema === undefined || typeof value !== "object" || value === null) return value;
  if (Array.isArray(value)) return value.map((each, i) => withPlainNames(schemaBelow(schema, i), each));
  return Object.fromEntries(
    Object.entries(value).map(([key, each]) => [key.normalize("NFKC"), withPlainNames(schemaBelow(schema, key), each)]),
  );
}

function collectionIn(schema: z.core.$ZodType, text: string): Read {
  // An IPv6 address with a port begins with a bracket too.
  if (/^[[{\uFF3B\uFF5B]/.test(text) && !/^\[[\da-f:.]+\]:/i.test(text)) return { value: parseJson(text) ?? text };
  if (!(schema instanceof z.ZodArray)) return { value: text };
  const parts = text.split(/[,\uFF0C]/).map((part) => fromText(bareSchema(schema.element), part.trim(), true));
  const fault = parts.find((part) => part.fault !== undefined)?.fault;
  return { value: parts.map(({ value }) => value), ...(fault !== undefined && { fault }) };
}

function cleaned(text: string, kind: TypedKind): Read {
  const read = fieldValue(text, kind);
  return read.ok ? { value: read.value } : { value: text, fault: read.reason };
}

const NUMBER = /^([+-]?(?:\d+(?:_\d+)*(?:\.\d*)?|\.\d+)(?:e[+-]?\d+)?)\s*([a-z]*)$/i;

function numberIn(text: string, unit: Unit | null): number | null {
  const [, digits, symbol = ""] = NUMBER.exec(text) ?? [];
  const factor = symbol === "" ? 1 : unit && factorOf(symbol, unit);
  if (digits === undefined || factor === null) return null;
  const value = Number(digits.replaceAll("_", "")) * factor;
  // In floating point, 4.1MB is no whole number of bytes.
  return unit === "bytes" && factor > 1 ? Math.round(value) : value;
}
