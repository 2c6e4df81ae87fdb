/** Records the unit of each numeric setting. It is needed to convert values such as `30s`, and for error messages. */
import { z } from "zod";

export type Unit = "seconds" | "milliseconds" | "bytes";

const UNITS = z.registry<{ readonly unit: Unit }>();

function counted<S extends z.ZodNumber>(schema: S, unit: Unit): S {
  UNITS.add(schema, { unit });
  return schema;
}

export const seconds = (least: number, most: number) => counted(z.number().min(least).max(most), "seconds");
export const milliseconds = (least: number, most: number) => counted(z.number().min(least).max(most), "milliseconds");
export const bytes = (least: number, most: number) => counted(z.int().min(least).max(most), "bytes");

export const inMs = (seconds: number): number => Math.round(seconds * 1_000);

export function unitOf(schema: z.core.$ZodType): Unit | null {
  return UNITS.get(schema)?.unit ?? null;
}

const MILLISECONDS: Readonly<Record<string, number>> = {
  ms: 1,
  s: 1_000,
  sec: 1_000,
  min: 60_000,
  m: 60_000,
  h: 3_600_000,
  d: 86_400_000,
};
const BYTES: Readonly<Record<string, number>> = {
  b: 1,
  kb: 1e3,
  mb: 1e6,
  gb: 1e9,
  kib: 1_024,
  mib: 1_048_576,
  gib: 1_073_741_824,
};

/** Returns the factor that converts `symbol` to `unit`, or null. */
export function factorOf(symbol: string, unit: Unit): number | null {
  if (unit === "bytes") return BYTES[symbol.toLowerCase()] ?? null;
  const ms = MILLISECONDS[symbol];
  return ms === undefined ? null : ms / (unit === "seconds" ? 1_000 : 1);
}

/** Writes a value with the largest unit that divides it, as in `2m` or `64KiB`. */
export function withUnit(value: number, unit: "milliseconds" | "bytes"): string {
  const symbols = unit === "bytes" ? ["GiB", "GB", "MiB", "MB", "KiB", "B"] : ["d", "h", "m", "s", "ms"];
  const size = (symbol: string): number => factorOf(symbol, unit) ?? 1;
  const symbol = symbols.find((each) => value > 0 && value % size(each) === 0) ?? (unit === "bytes" ? "B" : "s");
  return `${value / size(symbol)}${symbol}`;
}
