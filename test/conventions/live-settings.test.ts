import { describe, expect, test } from "vitest";
import { hotSettings, ownConfig, reload } from "../../hub-core/base/config/hot-settings.ts";
import type { HubConfig } from "../../hub-core/base/config/hub-config.ts";
import { hubConfigOf, parseFederationFile } from "../../hub-core/base/config/index.ts";
import { resolveSettings } from "../../hub-core/base/config/resolve-settings.ts";
import { bareSchema, fieldIn } from "../../hub-core/base/config/schema-walk.ts";
import { SECTION_KEYS } from "../../hub-core/base/config/sections.ts";
import { describeConfig } from "../../hub-core/hub/reports/config-view.ts";
import { settingsOf } from "../../infra/cli/settings.ts";
import { keysOf } from "../docs/configuration-keys.ts";

/** The hub's identity is left out, because no setting changes it. */
const configOf = (sections: object): HubConfig => resolveSettings(sections, null) as unknown as HubConfig;

describe.each(keysOf(hotSettings.shape))("the live setting $name", ({ name }) => {
  const [section = "", key = ""] = name.split(".");
  const value = name === "routing.splits" ? { checkout: [{ version: "2", share: 0.5 }] } : 12_345;
  const changed = { [section]: { [key]: value } };

  test("has the same effect in a running hub as in its file", () => {
    const running = ownConfig(configOf({}));
    reload(running, configOf({}), changed);
    expect(running).toEqual(configOf(changed));
  });

  test("is reported with its current value", () => {
    expect(describeConfig(configOf(changed))).not.toEqual(describeConfig(configOf({})));
  });
});

describe("the keys that hub-core/base/config/sections.ts marks as hot or reported", () => {
  const keys = SECTION_KEYS.filter(({ isReported }) => isReported);
  const parsed = parseFederationFile(
    `federation: { name: a }
regions: [{ id: a, coordinates: { latitude: 0, longitude: 0 } }]
hubs: [{ id: a, region: a, hub_tier: global }, { id: b, region: a, hub_tier: regional, parent_hub: a }]`,
    {},
  );
  const config = (parsed.ok && hubConfigOf(parsed.value, "a", () => "https://example.com")) as HubConfig;

  test("are directly in a section that HubSections in hub-core/base/config/hub-config.ts lists", () => {
    const outside = keys.filter(({ field }) => field.length !== 2 || !Object.hasOwn(config, field[0] ?? ""));
    expect(outside.map(({ name }) => name)).toEqual([]);
  });

  test("have the same names in infra/cli/settings.ts as in the file", () => {
    const effective = JSON.parse(JSON.stringify(describeConfig(config)));
    const shown = settingsOf({ hub_id: "a", effective, agreed: {} });
    expect(shown.map(({ name }) => name).sort()).toEqual(keys.map(({ name }) => name).sort());
  });

  test("are no secrets", () => {
    const isSecret = ({ schema }: (typeof keys)[number]): boolean => fieldIn(bareSchema(schema))?.kind === "secret";
    expect(SECTION_KEYS.filter(isSecret).map(({ name }) => name)).toContain("security.authentication.secret_key");
    expect(keys.filter(isSecret).map(({ name }) => name)).toEqual([]);
  });
});
