/** Resolves a file's sections to settings. File values override the profile, which overrides the defaults. */
import type { Profile } from "./profiles.ts";
import type { Sections } from "./section-schemas.ts";
import { SETTINGS } from "./sections.ts";
import type { Settings } from "./settings.ts";

export function resolveSettings(written: Sections, profile: Profile | null): Settings {
  return { profile, ...SETTINGS.resolve({ written, profile }) };
}

const PROFILE_VALUES = new Map<Profile | null, Settings>();

/** The settings of a file with this profile and no keys. They are cached, because the cost model asks once per hub. */
export function profileValues(profile: Profile | null): Settings {
  const values = PROFILE_VALUES.get(profile) ?? resolveSettings({}, profile);
  PROFILE_VALUES.set(profile, values);
  return values;
}

export function resolveRouting(routing: Sections["routing"]): Settings["routing"] {
  return resolveSettings({ routing }, null).routing;
}
