import { describe, expect, test } from "vitest";
import { settingsOf } from "../base/wrangler/worker-settings.ts";
import { withBinding } from "./worker-binding.ts";

const BINDING = { service: "mpreg-us-east", role: "operator", namespace: "shop" };
const ENTRY = {
  binding: "MPREG",
  service: "mpreg-us-east",
  entrypoint: "Api",
  props: { role: "operator", namespaces: ["shop"] },
};

const FILES = [
  ["wrangler.json", "{}"],
  ["wrangler.json", '{"name":"shop","services":[]}'],
  ["wrangler.json", '{\n    "name": "shop",\n    "services": [{ "binding": "AUTH", "service": "auth" }]\n}\n'],
  ["wrangler.jsonc", '/** Settings */\n{\n\t"name": "shop" // a, b\n\t// "services": [{ "binding": "MPREG" }]\n}\n'],
  ["wrangler.jsonc", '{\n  "name": "shop", /* $& } */\n}'],
  ["wrangler.jsonc", '{\n  "services": [\n    // none yet\n  ],\n  "env": { "test": { "services": [] } }\n}\n'],
  ["wrangler.jsonc", '{\n  "services": [\n    { "binding": "AUTH", "service": "auth" }, // login\n  ]\n}\n'],
  ["wrangler.toml", ""],
  ["wrangler.toml", '# Settings\nname = "shop" # a\n\n[env.test]\nservices = []\n[vars]\nA = "ü"'],
  ["wrangler.toml", 'name = "shop"\nservices = [{ binding = "AUTH", service = "auth" }] # login\n'],
  ["wrangler.toml", 'name = "shop"\n\n[[services]]\nbinding = "AUTH"\nservice = "auth"\n'],
] as const;

describe.each([
  ["plain", (text) => text],
  ["saved on Windows", (text) => `\ufeff${text.replaceAll("\n", "\r\n")}`],
] satisfies [string, (text: string) => string][])("%s", (_, saved) => {
  test.each(FILES)("%s %j gets the binding, and loses no character", (file, plain) => {
    const text = saved(plain);
    const result = withBinding(file, text, BINDING) ?? "";
    const { services = [], ...others } = settingsOf(file, text);
    const { services: after, ...kept } = settingsOf(file, result);
    expect(after).toEqual(expect.arrayContaining([...services, ENTRY]));
    expect(kept).toEqual(others);
    expect([...result].reduce((rest, character) => rest.slice(Number(rest[0] === character)), text)).toBe("");
    if (text.includes("\r\n")) expect(result).not.toMatch(/[^\r]\n/);
    if (file.endsWith(".json")) expect(() => JSON.parse(result.replace("\ufeff", ""))).not.toThrow();
  });
});

test("a comment stays with its setting, and the new lines have the file's indentation", () => {
  const text = '{\n\t"name": "shop" // its name\n}\n';
  expect(withBinding("wrangler.jsonc", text, BINDING)).toContain(
    '{\n\t"name": "shop", // its name\n\t"services": [\n\t\t{\n\t\t\t"binding": "MPREG",\n',
  );
});

test.each([
  ["wrangler.jsonc", '{\n  "name": "shop"\n  "main": "a.js"\n}', 3],
  ["wrangler.json", "[]", 1],
  ["wrangler.toml", 'name = "shop"\nmain =\n', 2],
])("a mistake in %s is reported with its line", (file, text, line) => {
  expect(() => withBinding(file, text, BINDING)).toThrow(`${file}:${line}:`);
});

test("cloudflare.config.ts is changed only if it has one plain env", () => {
  const head = 'import { bindings, defineConfig } from "cf/config";\n';
  const worker = '\tworker: {\n\t\tenv: {\n\t\t\tA: bindings.text("a"),\n\t\t},\n\t},\n';
  const bound = (text: string) => withBinding("cloudflare.config.ts", text, BINDING);
  expect(bound(head + worker)).toContain('env: {\n\t\t\tMPREG: bindings.worker({ worker: "mpreg-us-east", exportName');
  expect([bound(head + worker + worker), bound(worker), bound(`${head}\tworker: { env },\n`)]).toEqual([
    null,
    null,
    null,
  ]);
});
