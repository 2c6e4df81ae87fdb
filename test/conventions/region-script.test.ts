import { SourceMap, type SourceMapping } from "node:module";
import { posix } from "node:path";
import { expect, test } from "vitest";
import { WORKER_ENTRY } from "../../infra/base/layout.ts";
import { compileWorker } from "../../infra/base/runtime/bundle.ts";
import { regionScript } from "../../infra/deploy/region-script.ts";

const script = new TextDecoder().decode(await compileWorker(WORKER_ENTRY));
const uploaded = await regionScript("{}");
const code = Object.keys(uploaded).filter((name) => !name.endsWith(".map"));
const bytesOf = (names: readonly string[]): number => names.map((name) => uploaded[name]).join("").length;
const sourcesOf = (name: string): string[] => JSON.parse(uploaded[`${name}.map`] ?? '{"sources":[]}').sources;

test("a region's script has only zod's English messages", async () => {
  const commented = new TextDecoder().decode(await compileWorker(WORKER_ENTRY, { minify: false }));
  expect(new Set(commented.match(/(?<=zod\/v4\/locales\/)[\w-]+/g))).toEqual(new Set(["en"]));
});

test("a region's script has the cities only in packed form, with their credit", () => {
  expect(["Abakaliki", "GeoNames (https"].filter((text) => script.replaceAll("\\\n", "").includes(text))).toEqual([
    "GeoNames (https",
  ]);
  expect(code.filter((name) => uploaded[name]?.includes("GeoNames (https"))).not.toEqual([]);
});

test("a region's script is ASCII, because other characters must be decoded and can double its memory", () => {
  expect(`${script}${code.map((name) => uploaded[name])}→`.match(/[\u0080-\uffff]/g)).toEqual(["→"]);
});

test("an upload lacks the descriptions of configuration keys, which no Worker shows", () => {
  const descriptions = ["Hubs link only to hubs of the same federation", "The conflict strategies of eventual keys"];
  const whole = script.replaceAll("\\\n", "");
  expect(descriptions.filter((text) => whole.includes(text))).toEqual(descriptions);
  expect(descriptions.filter((text) => code.some((name) => uploaded[name]?.includes(text)))).toEqual([]);
});

/** The modules that run when those with these source files are imported. */
function loadedWith(...sources: string[]): string[] {
  const loaded = new Set(sources.map((source) => code.find((name) => sourcesOf(name).includes(source)) ?? source));
  for (const name of loaded) {
    for (const [, path = ""] of uploaded[name]?.matchAll(/(?:from|import) ?"(\.[\w./-]+)"/g) ?? [])
      loaded.add(posix.join(name, "..", path));
  }
  return [...loaded];
}

const namesOf = (modules: string[]): string[] => modules.map((name) => name.replace(/-\w{8}\.js$/, "")).sort();
const packagesOf = (modules: string[]): string[] =>
  [...new Set(modules.flatMap(sourcesOf).flatMap((path) => /node_modules\/([^/]+)/.exec(path)?.[1] ?? []))].sort();

const FIRST_ROUTE = ["workers/index.ts", "workers/edge/serve.ts"];

test("a region's script starts with a few kilobytes and no package", () => {
  const loaded = loadedWith("workers/index.ts");
  expect(packagesOf(loaded)).toEqual([]);
  expect(bytesOf(loaded)).toBeLessThan(12_000);
});

// test/deploy/uploaded-region.planet.ts shows that a route needs no others.
test("a first route loads only these modules and packages", () => {
  const loaded = loadedWith(...FIRST_ROUTE);
  expect(namesOf(loaded)).toEqual([
    "index.js",
    "modules/airports.txt",
    "modules/bundled.js",
    "modules/cities.txt",
    "modules/edge",
    "modules/relay",
    "modules/rolldown-runtime",
    "modules/start",
  ]);
  // Of Hono, it has only helpers. fflate, ipaddr.js and semver run when they are first called.
  expect(packagesOf(loaded)).toEqual(["fflate", "flatqueue", "hono", "ipaddr.js", "jose", "semver"]);
  const unwanted = /hono-base|hub-core\/(hub\/hub|features|base\/config\/(sections|read-file))\.ts/;
  expect(loaded.flatMap(sourcesOf).filter((path) => unwanted.test(path))).toEqual([]);
  expect(bytesOf(loaded.filter((name) => name.endsWith(".js")))).toBeLessThan(560_000);
});

test("ROUTE-102: a peer's call loads neither the edge nor its libraries", () => {
  const loaded = loadedWith("workers/index.ts", "workers/edge/relay.ts");
  expect(packagesOf(loaded)).toEqual(["ipaddr.js", "jose"]);
  expect(bytesOf(loaded)).toBeLessThan(116_000);
});

test("a first proxied request adds only the proxy", () => {
  const proxy = ["workers/edge/handlers/proxy/passage.ts"];
  const route = loadedWith(...FIRST_ROUTE);
  const loaded = loadedWith(...FIRST_ROUTE, ...proxy);
  expect(packagesOf(loaded)).toEqual(packagesOf(route));
  expect(bytesOf(loaded) - bytesOf(route)).toBeLessThan(100_000);
});

/** The bytes of a module that come from source files in `folder`. */
function bytesFrom(folder: string, name: string): number {
  if (!sourcesOf(name).some((path) => path.startsWith(folder))) return 0;
  const map = new SourceMap(JSON.parse(uploaded[`${name}.map`] as string));
  let bytes = 0;
  for (const [line, text] of (uploaded[name] as string).split("\n").entries())
    for (let column = 0; column < text.length; column++) {
      const { originalSource }: Partial<SourceMapping> = map.findEntry(line, column);
      if (originalSource?.startsWith(folder)) bytes += 1;
    }
  return bytes;
}

test("the code of a visit is loaded at the first visit", () => {
  const ofVisit = (modules: string[]): string[] =>
    modules.flatMap(sourcesOf).filter((path) => path.startsWith("lib/visit/"));
  const loaded = loadedWith(...FIRST_ROUTE, "workers/edge/handlers/proxy/passage.ts");
  expect(ofVisit(loadedWith(...FIRST_ROUTE))).toEqual([]);
  expect(ofVisit(loaded)).toContain("lib/visit/proxied-visit.ts");
  const bytes = loaded.reduce((sum, name) => sum + bytesFrom("lib/visit/", name), 0);
  expect(bytes).toBeGreaterThan(0);
  expect(bytes).toBeLessThan(39_000);
});

test("an upload stays small, because the runtime reads all of it at the start", () => {
  expect(bytesOf(code)).toBeLessThan(3_950_000);
});
