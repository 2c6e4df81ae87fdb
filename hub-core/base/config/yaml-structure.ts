/**
 * Resolves the aliases and `<<` merge keys of a YAML document, and limits how far it may expand. The library's `toJS`
 * loses positions and the spelling of numbers, and its `maxAliasCount` does not stop repeated merges of an empty mapping.
 */
import {
  type Alias,
  type Document,
  isAlias,
  isMap,
  isNode,
  isPair,
  isScalar,
  isSeq,
  type Pair,
  visit,
  type YAMLMap,
} from "yaml";
import type { z } from "zod";
import { isRedacted } from "./config-error.ts";
import { type Path, schemaAt } from "./schema-walk.ts";

export interface YamlFault {
  readonly offset: number;
  readonly reason: string;
}

type Entries = ReadonlyMap<string, Pair>;

/** Limits on a document with its aliases, merges and variables expanded. They stop "billion laughs" documents. */
export const MAX_VALUES = 300_000;
const MAX_EXPANDED_CHARACTERS = 16 * 1_024 * 1_024;

/** The reader neither tidies a text with this tag, nor looks for variables in it. */
export const EXACT_TAG = "!exact";

/** The path at which the schema of a visited node is found. All entries of a list have the schema of the first. */
export function schemaPathOf(ancestors: readonly unknown[]): Path {
  return ancestors.flatMap((node): Path => (isPair(node) ? [keyText(node)] : isSeq(node) ? [0] : []));
}

export class YamlStructure {
  readonly faults: YamlFault[] = [];
  readonly #targets = new Map<Alias, unknown>();
  readonly #entries = new Map<YAMLMap, Entries>();
  #values = 0;
  #characters = 0;

  constructor(document: Document, schema: z.core.$ZodType) {
    const named = new Map<string, unknown>();
    const maps: YAMLMap[] = [];
    visit(document, {
      Node: (_, node, ancestors) => {
        if (isMap(node)) maps.push(node);
        if (!isAlias(node)) {
          if ("anchor" in node && typeof node.anchor === "string") named.set(node.anchor, node);
          return;
        }
        const target = named.get(node.source);
        this.#targets.set(node, target);
        if (target !== undefined && !ancestors.includes(target as never)) return;
        if (node.source.startsWith(".")) return this.refuse(node, `*${node.source} needs quotes around it`);
        const path = schemaPathOf(ancestors);
        const mayBeSecret = schemaAt(schema, path) === undefined || isRedacted(schema, path);
        if (target === undefined && path.at(-1) !== "<<" && mayBeSecret)
          return this.refuse(node, "a value that begins with * needs quotes around it, unless it names an anchor");
        const why =
          target === undefined
            ? `no anchor &${node.source} is defined before it`
            : "it refers to a node that contains it";
        this.refuse(node, `the alias *${node.source}: ${why}`);
      },
    });
    // An anchor precedes its aliases, so in this order a long chain of merges needs no deep recursion.
    if (this.faults.length === 0) for (const map of maps) this.entries(map);
  }

  /** The node itself, or the target of an alias. */
  resolved(node: unknown): unknown {
    return isAlias(node) ? this.#targets.get(node) : node;
  }

  /**
   * Returns a mapping's entries after merging. Own keys override merged ones, and earlier merges override later ones.
   */
  entries(map: YAMLMap): Entries {
    const known = this.#entries.get(map);
    if (known) return known;
    const entries = new Map<string, Pair>();
    const merges: Pair[] = [];
    const seen = new Set<unknown>();
    for (const pair of map.items) {
      const identity = isScalar(pair.key) ? pair.key.value : pair.key;
      if (seen.has(identity)) this.refuse(pair.key, "this key appears twice in one mapping: keep one of them");
      seen.add(identity);
      if (keyText(pair) === "<<") merges.push(pair);
      else entries.set(keyText(pair), pair);
    }
    this.#entries.set(map, entries);
    for (const { key, value } of merges) {
      const source = this.resolved(value);
      for (const each of isSeq(source) ? source.items : [source]) {
        if (!this.count(key, 1, 0)) break;
        this.#merge(entries, this.resolved(each), key);
      }
    }
    return entries;
  }

  #merge(into: Map<string, Pair>, source: unknown, key: unknown): void {
    if (!isMap(source)) return this.refuse(key, "<< takes a mapping, or a list of mappings");
    const entries = this.entries(source);
    if (this.count(key, entries.size, 0)) for (const [name, pair] of entries) if (!into.has(name)) into.set(name, pair);
  }

  /** Adds to the expanded size. Returns false if the document is refused, so that the caller stops. */
  count(node: unknown, values: number, characters: number): boolean {
    if (this.faults.length > 0) return false;
    this.#values += values;
    this.#characters += characters;
    if (this.#values > MAX_VALUES)
      this.refuse(node, `the file has more than ${MAX_VALUES} values, including those that aliases repeat`);
    else if (this.#characters > MAX_EXPANDED_CHARACTERS)
      this.refuse(node, `the values and their full names expand to more than ${MAX_EXPANDED_CHARACTERS} characters`);
    return this.faults.length === 0;
  }

  refuse(node: unknown, reason: string): void {
    this.faults.push({ offset: offsetOf(node), reason });
  }
}

/** Returns the node's offset in the source text. */
export function offsetOf(node: unknown): number {
  return isNode(node) ? (node.range?.[0] ?? 0) : 0;
}

/** Top-level keys that only hold anchors, as in Compose. Further down, such a key is probably a misplaced header. */
export const EXTENSION_KEY = /^x-/;

export function keyText({ key }: Pair): string {
  // YAML 1.1 has a symbol for the merge key.
  if (isScalar(key)) {
    if (typeof key.value === "symbol") return "<<";
    // Use a number's source text, so that 2.10 and 2.1 stay different keys.
    return typeof key.value === "number" && key.source !== undefined ? key.source : String(key.value);
  }
  // Lists and mappings are never valid keys here, and converting them to text can throw.
  return isNode(key) ? "(not a text)" : String(key);
}
