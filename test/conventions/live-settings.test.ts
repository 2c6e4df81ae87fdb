import { describe, expect, test } from "vitest";
import { hotSettings, ownConfig, reload } from "../../hub-core/base/config/hot-settings.ts";
import type { HubConfig } from "../../hub-core/base/config/hub-config.ts";
import { resolveSettings } from "../../hub-core/base/config/resolve-settings.ts";
import { describeConfig } from "../../hub-core/hub/reports/config-view.ts";
import { keysOf } from "../docs/configuration-keys.ts";

/** The hub's identity is left out, because no setting changes it. */
const configOf = (sections: object): HubConfig => resolveSettings(sections, null) as unknown as HubConfig;

describe.each(keysOf(hotSettings.shape))("the live setting $name", ({ name }) => {
  const [section = "", key = ""] = name.split(".");
  const value = name === "routing.splits" ? { checkout: [{ version: "2", share: 0.5 }] } : 12_345;
  const changed = { [section]: { [key]: value } };

  test("is applied by reload() in hub-core/base/config/hot-settings.ts", () => {
    const running = ownConfig(configOf({}));
    reload(running, configOf({}), changed);
    expect(running).toEqual(configOf(changed));
  });

  test("is reported by describeConfig() in hub-core/hub/reports/config-view.ts", () => {
    expect(describeConfig(configOf(changed))).not.toEqual(describeConfig(configOf({})));
  });
});
