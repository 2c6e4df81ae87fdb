/**
 * Consul stores bytes, and a strong key stores JSON. Compact JSON is stored as that JSON and other text as a string, so
 * both APIs show the same value. Binary values, flags and locks need a wrapper: `{"$consul": {…}, "value": …}`.
 */
import { z } from "zod";
import { idSchema } from "../../../../hub-core/base/input/schemas.ts";
import { parseExactly } from "../../../../hub-core/base/json/exact-json.ts";
import { jsonBytes, jsonFault } from "../../../../hub-core/base/json/json-value.ts";
import type { Json } from "../../../../hub-core/base/types.ts";
import { SMALL_VALUE_BYTES } from "../../../../hub-core/base/wire/log.ts";

export interface SessionName {
  readonly id: string;
  readonly namespace: string;
}

export interface Contents {
  readonly bytes: Uint8Array;
  /** The digits of a 64-bit number. */
  readonly flags: string;
  /** How often the key was acquired. */
  readonly lockIndex: number;
  /** The session that acquired the key and has not released it. It may have ended since. */
  readonly session: SessionName | null;
}

const wrapperSchema = z.lazy(() =>
  z.strictObject({
    $consul: z.strictObject({
      flags: z
        .string()
        .regex(/^[1-9]\d{0,19}$/)
        .default("0"),
      lock_index: z.int().min(0).default(0),
      session: z.object({ id: z.guid(), namespace: idSchema }).optional(),
      base64: z.base64().optional(),
    }),
    value: z.unknown(),
  }),
);

export function toJson(contents: Contents): Json {
  const readable = encode(contents, utf8(contents.bytes));
  const size = jsonBytes(readable);
  if (size <= SMALL_VALUE_BYTES) return readable;
  // Binary data can be valid UTF-8, and JSON needs six bytes for a zero byte.
  const binary = encode(contents, null);
  return jsonBytes(binary) < size ? binary : readable;
}

/** Without `text`, the bytes are stored as base64. */
function encode({ bytes, flags, lockIndex, session }: Contents, text: string | null): Json {
  const value = text === null ? null : jsonOrText(text);
  const $consul = {
    ...(flags !== "0" && { flags }),
    ...(lockIndex > 0 && { lock_index: lockIndex }),
    ...(session && { session: { ...session } }),
    ...(text === null && { base64: bytes.toBase64() }),
  };
  return Object.keys($consul).length > 0 || looksWrapped(value) ? { $consul, value } : value;
}

export function fromJson(json: Json): Contents {
  const wrapper = looksWrapped(json) ? wrapperSchema.safeParse(json).data : undefined;
  const { flags = "0", lock_index: lockIndex = 0, session = null, base64 } = wrapper?.$consul ?? {};
  const value = wrapper ? wrapper.value : json;
  const text = typeof value === "string" ? value : JSON.stringify(value);
  return {
    bytes: base64 === undefined ? new TextEncoder().encode(text) : Uint8Array.fromBase64(base64),
    flags,
    lockIndex,
    session,
  };
}

function looksWrapped(value: Json): boolean {
  return typeof value === "object" && value !== null && "$consul" in value;
}

function utf8(bytes: Uint8Array): string | null {
  try {
    return new TextDecoder("utf-8", { fatal: true, ignoreBOM: true }).decode(bytes);
  } catch {
    return null;
  }
}

/** Returns JSON only if writing it gives exactly the same text. */
function jsonOrText(text: string): Json {
  try {
    const json = parseExactly(text);
    const fitsInWrapper = jsonFault([json], Number.POSITIVE_INFINITY) === null;
    return typeof json !== "string" && fitsInWrapper && JSON.stringify(json) === text ? json : text;
  } catch {
    return text;
  }
}
