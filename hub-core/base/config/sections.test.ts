/** Finds the mistakes in a key's declaration that the compiler accepts. */
import { expect, test } from "vitest";
import type { SettingKey } from "./declare-setting.ts";
import { federationWarnings } from "./ineffective-keys.ts";
import { PROFILES } from "./profiles.ts";
import { bareSchema } from "./schema-walk.ts";
import { NODE_SETTINGS, SECTION_KEYS, SETTINGS } from "./sections.ts";
import { unitOf } from "./units.ts";

const namesOf = (keys: readonly SettingKey[]): string[] => keys.map(({ name }) => name);

test("each default is a value that a file may have", () => {
  const refused = SECTION_KEYS.filter(({ schema, defaultWith }) =>
    [null, ...PROFILES].map(defaultWith).some((value) => value !== null && !schema.safeParse(value).success),
  );
  expect(namesOf(refused)).toEqual([]);
});

test("the field of a duration ends in Ms, because its value is in milliseconds", () => {
  const durations = SECTION_KEYS.filter(({ schema }) => unitOf(bareSchema(schema))?.endsWith("seconds"));
  expect(namesOf(durations)).toContain("proxy.timeout");
  expect(namesOf(durations.filter(({ field }) => !field.at(-1)?.endsWith("Ms")))).toEqual([]);
});

test("a key is declared in the group of the section in which users write it", () => {
  const elsewhere = SETTINGS.keys.filter(({ name, field }) => !name.startsWith(`${field[0]}.`));
  expect(namesOf(elsewhere)).toEqual(["monitoring.health_check_interval"]);
});

test("ineffective-keys.ts warns of a node's key in a federation file, except for the node's own addresses", () => {
  const withoutWarning = NODE_SETTINGS.keys.filter(({ name }) => {
    const [section = "", key = ""] = name.split(".");
    return !federationWarnings({ [section]: { [key]: "a" } }).some((warning) => warning.includes(name));
  });
  expect(namesOf(withoutWarning)).toEqual([
    "network.listen_host",
    "network.listen_port",
    "network.gossip_port",
    "network.membership_port",
    "network.consensus_port",
    "network.advertise_url",
  ]);
});

test.each([
  [{}, "economy", 20_000],
  [{}, "responsive", 10_000],
  [{ registry: { ramp_up: 90 } }, "economy", 90_000],
] as const)("with %j and %s, a cluster ramps up within %i ms", (written, profile, ms) => {
  expect(SETTINGS.resolve({ written, profile }).registry.rampUpMs).toBe(ms);
});
