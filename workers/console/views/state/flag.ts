import { booleanIn } from "../../../../hub-core/base/input/boolean-text.ts";

/** The texts `1` and `0` are missing, because they are as likely to be numbers. */
const PAIRS: readonly (readonly string[])[] = [
  ["true", "false"],
  ["on", "off"],
  ["yes", "no"],
];

export interface Flag {
  readonly isOn: boolean;
  /** A text stays a text of the same kind and letter case, because a program may compare it. */
  readonly opposite: boolean | string;
}

/** Returns null for a value that gets no switch. */
export function flagIn(value: unknown): Flag | null {
  if (typeof value === "boolean") return { isOn: value, opposite: !value };
  if (typeof value !== "string") return null;
  const lower = value.toLowerCase();
  const isOn = booleanIn(value);
  const other = PAIRS.find((pair) => pair.includes(lower))?.find((word) => word !== lower);
  if (isOn === undefined || other === undefined) return null;
  if (value === value.toUpperCase()) return { isOn, opposite: other.toUpperCase() };
  return { isOn, opposite: value[0] === lower[0] ? other : other.charAt(0).toUpperCase() + other.slice(1) };
}
