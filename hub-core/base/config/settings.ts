/**
 * Resolved settings for all hubs of a file. All defaults are applied, durations are in milliseconds and sizes in bytes.
 */
import type { Profile } from "./profiles.ts";
import type { SETTINGS } from "./sections.ts";

export const AUTHENTICATION_METHODS = ["jwt", "none"] as const;

/** Paths that may be used without a token. Each includes its subpaths. */
export const OPEN_PATHS = ["/health", "/api/route", "/proxy", "/openapi.json"] as const;
export type OpenPath = (typeof OPEN_PATHS)[number];
/** These neither name a cluster nor reach one. */
export const HARMLESS_PATHS: readonly OpenPath[] = ["/health", "/openapi.json"];

/** `sections.ts` declares the fields. This file imports only its type, so that an edge can route without zod. */
export interface Settings extends ReturnType<typeof SETTINGS.resolve> {
  readonly profile: Profile | null;
}

export type SecurityConfig = Settings["security"];
export type CorsConfig = NonNullable<SecurityConfig["cors"]>;
