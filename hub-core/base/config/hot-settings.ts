/**
 * Settings that can change while hubs run. All others (identities, ports, message sizes, failure detection) are fixed
 * at startup, because peers rely on them.
 */
import { z } from "zod";
import { isWritten, type SettingKey, sectionSchemas } from "./declare-setting.ts";
import type { HubConfig, HubSections } from "./hub-config.ts";
import { SETTINGS } from "./sections.ts";

type HotKey = Extract<(typeof SETTINGS.keys)[number], { isHot: true }>;
const HOT_KEYS = SETTINGS.keys.filter((key): key is HotKey => key.isHot);

// `routing` comes first, because the API's schema and the list of `mpreg config` were released in that order.
const { routing, ...others } = sectionSchemas(HOT_KEYS);
export const hotSettings = z.strictObject({ routing, ...others });
export type HotSettings = z.infer<typeof hotSettings>;

/** Returns the section and the field in which a hub has the value of a hot or reported key. */
export function placeInHub({ field }: SettingKey): readonly [section: keyof HubSections, field: string] {
  return field as [keyof HubSections, string];
}

/** Copies the sections that `reload` mutates. The hub's state machines share this copy, so they all see changes. */
export function ownConfig(config: HubConfig): HubConfig {
  const copies = HOT_KEYS.map(placeInHub).map(([section]) => [section, { ...config[section] }]);
  return { ...config, ...Object.fromEntries(copies) };
}

/** Updates `own` in place with the settings in `hot`. Settings missing from `hot` revert to the file's values. */
export function reload(own: HubConfig, file: HubConfig, hot: HotSettings): void {
  const source = { written: hot, profile: null };
  for (const key of HOT_KEYS) {
    const [section, field] = placeInHub(key);
    const value: unknown = isWritten(source, key.name) ? key.resolve(source) : Reflect.get(file[section], field);
    Object.assign(own[section], { [field]: value });
  }
}
