/** Resolves the aliases and `<<` merge keys of a YAML document. */
import {
  type Alias,
  type Document,
  isAlias,
  isMap,
  isNode,
  isScalar,
  isSeq,
  type Pair,
  visit,
  type YAMLMap,
} from "yaml";

export interface StructureFault {
  readonly offset: number;
  readonly reason: string;
}

type Entries = ReadonlyMap<string, Pair>;

/** Maximum values expanded from aliases and merges. It stops "billion laughs" documents. */
const MAX_COPIES = 100_000;

export class YamlStructure {
  readonly faults: StructureFault[] = [];
  readonly #targets = new Map<Alias, unknown>();
  readonly #entries = new Map<YAMLMap, Entries>();
  #copies = 0;

  constructor(document: Document) {
    const named = new Map<string, unknown>();
    visit(document, {
      Node: (_, node, ancestors) => {
        if (!isAlias(node)) {
          if ("anchor" in node && typeof node.anchor === "string") named.set(node.anchor, node);
          return;
        }
        const target = named.get(node.source);
        this.#targets.set(node, target);
        if (target !== undefined && !ancestors.includes(target as never)) return;
        const why =
          target === undefined
            ? `no anchor &${node.source} is defined before it`
            : "it refers to a node that contains it";
        this.refuse(node, `the alias *${node.source}: ${why}`);
      },
    });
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
    for (const pair of map.items) {
      if (keyText(pair) === "<<") merges.push(pair);
      else entries.set(keyText(pair), pair);
    }
    this.#entries.set(map, entries);
    for (const { key, value } of merges) {
      const source = this.resolved(value);
      for (const each of isSeq(source) ? source.items : [source]) this.#merge(entries, this.resolved(each), key);
    }
    return entries;
  }

  #merge(into: Map<string, Pair>, source: unknown, key: unknown): void {
    if (!isMap(source)) return this.refuse(key, "<< takes a mapping, or a list of mappings");
    for (const [name, pair] of this.entries(source)) {
      if (!this.copy(key)) return;
      if (!into.has(name)) into.set(name, pair);
    }
  }

  /** Counts one expanded value. At MAX_COPIES, records an error and returns false. */
  copy(node: unknown): boolean {
    this.#copies += 1;
    if (this.#copies === MAX_COPIES) this.refuse(node, `aliases repeat more than ${MAX_COPIES} values`);
    return this.#copies < MAX_COPIES;
  }

  refuse(node: unknown, reason: string): void {
    this.faults.push({ offset: offsetOf(node), reason });
  }
}

/** Returns the node's offset in the source text. */
export function offsetOf(node: unknown): number {
  return isNode(node) ? (node.range?.[0] ?? 0) : 0;
}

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
