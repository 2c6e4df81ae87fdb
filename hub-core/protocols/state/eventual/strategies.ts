/**
 * Conflict resolution for concurrent versions of a register. It happens at read time, so merging never discards a
 * version.
 */
import type { ConflictStrategy, StateConfig } from "../../../base/config/hub-config.ts";
import { parseExactly } from "../../../base/json/exact-json.ts";
import { type Json, unreachable } from "../../../base/types.ts";
import type { Entry } from "../types/key-state.ts";
import type { RegisterSlot } from "../types/register.ts";

export function configuredStrategy(config: StateConfig, key: string): ConflictStrategy | null {
  return config.strategies.find(({ prefix }) => key.startsWith(prefix))?.strategy ?? null;
}

/** Returns the strategy configured for the key's prefix, or the default for the register type. */
export function strategyFor(config: StateConfig, key: string, slot: RegisterSlot): ConflictStrategy {
  return configuredStrategy(config, key) ?? (slot === "mv" ? "multi_value" : "last_write_wins");
}

export interface Settlement {
  readonly value: Json;
  /** The winning version, or null if the versions are merged or all returned. */
  readonly winner: Entry | null;
  /** All concurrent values, newest first, if the reader gets more than one. */
  readonly siblings: readonly Json[] | null;
}

/** Resolves concurrent versions, which must be sorted by dot (oldest first). */
export function settle(versions: readonly [Entry, ...Entry[]], strategy: ConflictStrategy): Settlement {
  const first = versions[0];
  const last = versions.at(-1) ?? first;
  switch (strategy) {
    case "last_write_wins":
    case "consensus_required":
      return { value: parseExactly(last.value), winner: last, siblings: null };
    case "first_write_wins":
      return { value: parseExactly(first.value), winner: first, siblings: null };
    case "merge":
      return {
        value: versions.map(({ value }) => parseExactly(value)).reduce(merged),
        winner: versions.length === 1 ? first : null,
        siblings: null,
      };
    case "multi_value": {
      const values = versions.map(({ value }) => parseExactly(value)).reverse();
      const alone = versions.length === 1;
      return { value: parseExactly(last.value), winner: alone ? first : null, siblings: alone ? null : values };
    }
    default:
      return unreachable(strategy);
  }
}

/** Merges objects recursively by field. For any other type, the later value wins. */
function merged(earlier: Json, later: Json): Json {
  if (!isObject(earlier) || !isObject(later)) return later;
  const whole = new Map<string, Json>(Object.entries(earlier));
  for (const [name, value] of Object.entries(later)) {
    const before = whole.get(name);
    whole.set(name, before === undefined ? value : merged(before, value));
  }
  return Object.fromEntries([...whole].sort(([a], [b]) => (a < b ? -1 : 1)));
}

function isObject(value: Json): value is { readonly [key: string]: Json } {
  return value !== null && typeof value === "object" && !Array.isArray(value) && !JSON.isRawJSON(value);
}
