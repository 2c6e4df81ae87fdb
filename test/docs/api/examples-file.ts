import type { Example } from "../../../workers/edge/handlers/reference/examples.ts";
import { OPERATIONS } from "./operations.ts";

const LINE_WIDTH = 120;

/** Records the examples that the file lacks. It keeps the others, because their times and ids differ in every recording. */
export async function withMissingExamples(text: string): Promise<string> {
  const kept = JSON.parse(text) as Readonly<Record<string, Example>>;
  const ids = OPERATIONS.flatMap(({ operationId }) => operationId ?? []);
  const recorded = ids.every((id) => id in kept) ? {} : await (await import("./tour.ts")).recordExamples();
  return `${compactJson(Object.fromEntries(ids.map((id) => [id, kept[id] ?? recorded[id]])))}\n`;
}

/** Indented JSON in which every value that fits stays on one line. */
function compactJson(value: unknown, indent = "", label = ""): string {
  const line = indent + label + JSON.stringify(value, null, 1).replace(/\n */g, " ");
  if (line.length < LINE_WIDTH || typeof value !== "object" || value === null) return line;
  const isList = Array.isArray(value);
  const entries = Object.entries(value)
    .filter(([, each]) => each !== undefined)
    .map(([key, each]) => compactJson(each, `${indent}  `, isList ? "" : `${JSON.stringify(key)}: `));
  return `${indent}${label}${isList ? "[" : "{"}\n${entries.join(",\n")}\n${indent}${isList ? "]" : "}"}`;
}
