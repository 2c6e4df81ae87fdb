/**
 * Federation decisions are strong keys of the global group under `mpreg/`, written by ballot. Regional coordinators
 * copy them into their own groups for the local hubs. Token revocations are urgent, so an admin writes them without a
 * ballot.
 */
import { z } from "zod";
import { hotSettings } from "../../base/config/hot-settings.ts";
import { identifier } from "../../base/config/sections.ts";
import type { Json } from "../../base/types.ts";
import { MAX_PENDING } from "../consensus/index.ts";

export const RESERVED = "mpreg/";
export const CONFIG_KEY = `${RESERVED}config`;
export const REGIONS = `${RESERVED}regions/`;
export const REVOKED = `${RESERVED}revoked/`;
export const REVOKED_TOKENS = `${REVOKED}tokens/`;
export const REVOKED_SUBJECTS = `${REVOKED}subjects/`;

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

/** Open proposals per group that are reserved for federation decisions. */
const FOR_DECISIONS = 16;

/**
 * Returns the limit on open proposals for `key`. Federation decisions get extra slots, so that ordinary proposals
 * cannot block them.
 */
export function maxOpen(key: string, allowed: number): number {
  return key.startsWith(RESERVED) ? allowed + FOR_DECISIONS : Math.min(allowed, MAX_PENDING - FOR_DECISIONS);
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
