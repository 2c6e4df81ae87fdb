/** Reports the hub's effective configuration. */
import type { SettingKey } from "../../base/config/declare-setting.ts";
import { placeInHub } from "../../base/config/hot-settings.ts";
import type { HubConfig } from "../../base/config/hub-config.ts";
import { bareSchema } from "../../base/config/schema-walk.ts";
import { SETTINGS } from "../../base/config/sections.ts";
import { unitOf } from "../../base/config/units.ts";
import type { HubId } from "../../base/types.ts";
import type { Hub } from "../hub.ts";

type Sections = Readonly<Record<string, Readonly<Record<string, unknown>>>>;

export interface ConfigAnswer {
  readonly hub_id: HubId;
  readonly effective: Sections;
  /** The settings changed by ballot, with the key names of the configuration file. */
  readonly agreed: Sections;
}

export function configOf(hub: Pick<Hub, "config" | "decisions" | "self">): ConfigAnswer {
  return { hub_id: hub.self.hubId, effective: describeConfig(hub.config), agreed: hub.decisions.agreed as Sections };
}

const REPORTED_KEYS = SETTINGS.keys.filter(({ isReported }) => isReported);

/** Returns the hot and the reported settings with snake_case names. They contain no secrets. */
export function describeConfig(config: HubConfig): Sections {
  const view: Record<string, Record<string, unknown>> = {};
  for (const key of REPORTED_KEYS) {
    const [section, field] = placeInHub(key);
    view[section] = { ...view[section], [reportedName(key)]: Reflect.get(config[section], field) };
  }
  // These two come first, because `mpreg config` was released with that order.
  const { health_check_interval_ms, adopt_after_ms, ...others } = view.registry ?? {};
  return { ...view, registry: { health_check_interval_ms, adopt_after_ms, ...others } };
}

/** A key that files have in seconds gets the suffix `_ms`, because its value is reported in milliseconds. */
function reportedName({ name, schema }: SettingKey): string {
  const key = name.slice(name.lastIndexOf(".") + 1);
  return unitOf(bareSchema(schema)) === "seconds" ? `${key}_ms` : key;
}
