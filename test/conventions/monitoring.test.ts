import { expect, test } from "vitest";
import { LOG_EVENTS, METRICS } from "../../hub-core/features.ts";
import { isTest, projectFiles, readText, type SourceFile, sourceFile, sourceFiles } from "./source-files.ts";

const CODE = ["addons/*/{formats,protocol,edge,gateway}", "hub-core", "lib", "durable-objects", "workers"]
  .flatMap(sourceFiles)
  .filter(({ path }) => !isTest(path));

/** Every name appears in its catalog, so these files do not count as uses. */
const CATALOGS = [
  "hub-core/base/telemetry/metric-catalog/*.ts",
  "hub-core/base/telemetry/log-events.ts",
  "hub-core/services/telemetry.ts",
].flatMap(projectFiles);

function unused(names: readonly string[]): string[] {
  const text = CODE.flatMap(({ path, text }) => (CATALOGS.includes(path) ? [] : [text])).join("\n");
  const gossipCounters = readText("hub-core/protocols/gossip/counters.ts");
  return names.filter((name) => {
    const counter = /^gossip_(\w+)_total$/.exec(name)?.[1];
    return !text.includes(`"${name}"`) && !(counter && gossipCounters.includes(`  "${counter}",`));
  });
}

test("every metric is recorded and every log event is logged somewhere", () => {
  expect(unused([...Object.keys(METRICS), ...Object.keys(LOG_EVENTS)])).toEqual([]);
});

test("a name that no code uses is found", () => {
  const sample = ["gossip_samples_total", "sample_taken"];
  expect(unused(sample)).toEqual(sample);
});

function bypassesLogger({ path, text }: SourceFile): boolean {
  return !/^lib\/logs\/|\/main\.ts$/.test(path) && /\bconsole\.\w/.test(text);
}

test("only the logger writes to the console", () => {
  expect(CODE.filter(bypassesLogger).map(({ path }) => path)).toEqual([]);
  expect(bypassesLogger(sourceFile("workers/a.ts", "console.warn(error);"))).toBe(true);
});
