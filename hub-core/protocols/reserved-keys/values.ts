/** The values that reserved keys may have. Only hubs check them, so an edge loads no schema for `keys.ts`. */
import { z } from "zod";
import { hotSettings } from "../../base/config/hot-settings.ts";
import { identifier } from "../../base/config/value-schemas.ts";
import type { Json } from "../../base/types.ts";
import type { Decided } from "./decided-keys.ts";
import { CONFIG_KEY, isRevocation, REGIONS, RESERVED } from "./keys.ts";

/** `force` removes a region even if it has clusters in service. */
export const regionDecision = z.strictObject({ state: z.enum(["active", "removed"]), force: z.boolean().optional() });

export const revocation = z.strictObject({
  revoked_at: z.iso.datetime(),
  /** Time by which all revoked tokens have expired anyway. */
  expires_at: z.iso.datetime(),
  /** When a subject is revoked, its tokens issued after this time remain valid. */
  issued_before_at: z.iso.datetime().optional(),
  reason: z.string().max(256).optional(),
});
export type Revocation = z.infer<typeof revocation>;

/** Returns the valid revocations among the decided keys. */
export function revocationsIn(decided: readonly Decided[]): [key: string, revocation: Revocation][] {
  return decided.flatMap(({ key, value }) => {
    const parsed = isRevocation(key) ? revocation.safeParse(value) : null;
    return parsed?.success ? [[key, parsed.data]] : [];
  });
}

/** Returns an error message if this is an invalid federation decision, otherwise null. */
export function malformed(key: string, value: Json): string | null {
  if (!key.startsWith(RESERVED)) return null;
  if (key === CONFIG_KEY) return schemaError(hotSettings, value);
  if (!key.startsWith(REGIONS)) return `there is no decision named ${key}: known are ${CONFIG_KEY} and ${REGIONS}{id}`;
  if (!identifier.safeParse(key.slice(REGIONS.length)).success) return `${key} does not name a region`;
  return schemaError(regionDecision, value);
}

/** Returns the schema's validation errors as one message, or null if the value is valid. */
export function schemaError(schema: z.ZodType, value: Json): string | null {
  const parsed = schema.safeParse(value);
  if (parsed.success) return null;
  return parsed.error.issues.map(({ path, message }) => `${path.join(".") || "value"}: ${message}`).join("; ");
}
