/** Everything that users can name, by kind, as it is today; and the lists of what is released. */
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { nodeOverrides } from "../../hub-core/base/config/overrides.ts";
import { LOG_EVENTS, METRICS } from "../../hub-core/features.ts";
import { FILE_KINDS, jsonSchemaOf } from "../../hub-core/services/files/json-schema.ts";
import { PART_NAMES, programFor } from "../../infra/cli/program.ts";
import { SOFTWARE_VERSION } from "../../lib/version.ts";
import { apiDocument } from "../../workers/edge/app.test-helper.ts";
import { readText } from "../conventions/source-files.ts";
import { consulSurface, edgeInProcess } from "./consul.ts";
import { apiSurface, commandSurface, fileSurface, moduleSurface } from "./surface.ts";

export const KINDS = ["api", "client", "commands", "configuration", "consul", "observability"] as const;
export type Kind = (typeof KINDS)[number];

const ENTRIES = [
  ["mpreg/client", "client/index.ts"],
  ["mpreg/worker", "client/worker.ts"],
  ["mpreg/testing", "infra/local/testing/index.ts"],
] as const;

const TODAY: Readonly<Record<Kind, () => Promise<readonly string[]> | readonly string[]>> = {
  api: () => apiSurface(apiDocument()),
  client: () => ENTRIES.flatMap(([name, file]) => moduleSurface(name, readText(file))),
  commands: async () => {
    const programs = await Promise.all(PART_NAMES.map((name) => programFor([name])));
    return programs.flatMap((program) => commandSurface(program, "mpreg"));
  },
  configuration: () => [
    ...FILE_KINDS.flatMap((kind) => fileSurface(kind, jsonSchemaOf(kind))),
    ...variablesRead().map((name) => `variable ${name}`),
  ],
  consul: async () => consulSurface(await edgeInProcess()),
  observability: () => [
    ...Object.entries(METRICS).map(([name, { type, labels }]) => `metric ${name} (${[type, ...labels].join(", ")})`),
    ...Object.keys(LOG_EVENTS).map((event) => `log event ${event}`),
  ],
};

export async function today(kind: Kind): Promise<string[]> {
  return [...new Set(await TODAY[kind]())].sort();
}

export function released(kind: Kind): string[] {
  return readFileSync(fileOf(kind), "utf8")
    .split("\n")
    .filter((line) => line !== "" && !line.startsWith("# "));
}

export async function record(kind: Kind): Promise<void> {
  writeFileSync(fileOf(kind), extended(readFileSync(fileOf(kind), "utf8"), await today(kind), SOFTWARE_VERSION));
}

/** Adds the missing lines under the version's heading. It removes none, so recording cannot hide a broken promise. */
export function extended(list: string, lines: readonly string[], version: string): string {
  const known = new Set(list.split("\n"));
  if (lines.every((line) => known.has(line))) return list;
  return `${list}${[`# ${version}`, ...lines].filter((line) => !known.has(line)).join("\n")}\n`;
}

function fileOf(kind: Kind): string {
  return join(import.meta.dirname, `${kind}.txt`);
}

/** Which variables override a node's file: an environment that notes what it is asked for. */
function variablesRead(): string[] {
  const asked = new Set<string>();
  const env = new Proxy({}, { get: (_, name) => void asked.add(String(name)) });
  nodeOverrides(env, {});
  return [...asked];
}
