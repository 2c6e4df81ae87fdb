/** Detects the kind of a configuration file from its top-level keys. */
import type { ConfigError } from "./config-error.ts";
import { topLevelKeys, type YamlSource } from "./yaml-source.ts";

export type FileKind = "node" | "federation" | "cluster" | "sites";

const OWN: Readonly<Record<FileKind, readonly string[]>> = {
  node: ["node"],
  federation: ["federation", "regions", "hubs"],
  cluster: ["cluster"],
  sites: ["sites"],
};
const KINDS = Object.keys(OWN) as FileKind[];
const USED_BY: Readonly<Record<FileKind, string>> = {
  node: "mpreg start-node --config takes node files",
  federation: "mpreg deploy and mpreg start --topology take federation files",
  cluster: "mpreg agent --config takes cluster files",
  sites: "mpreg apply takes sites files",
};

/** Returns null if the keys match no kind or several kinds. Schema validation then reports the error. */
export function kindOfKeys(keys: readonly string[]): FileKind | null {
  const [kind, ...others] = KINDS.filter((each) => OWN[each].some((key) => keys.includes(key)));
  return others.length > 0 ? null : (kind ?? null);
}

/** Detects the kind of a possibly invalid file. Defaults to "node". */
export function fileKind(text: string): FileKind {
  const keys = topLevelKeys(text);
  const hasOnlyServices =
    keys.length > 0 && keys.every((key) => ["namespace", "services", "notifications"].includes(key));
  return kindOfKeys(keys) ?? (hasOnlyServices ? "sites" : "node");
}

export function wrongKind(
  source: YamlSource,
  keys: readonly string[],
  actual: FileKind,
  wanted: FileKind,
): ConfigError {
  const telling = OWN[actual].find((key) => keys.includes(key)) ?? actual;
  return {
    ...source.keyPosition([telling]),
    path: telling,
    value: `a ${actual} file`,
    expected: `a ${wanted} file`,
    message: `this is a ${actual} file, expected a ${wanted} file: ${USED_BY[actual]}`,
  };
}
