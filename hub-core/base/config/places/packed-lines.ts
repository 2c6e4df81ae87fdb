/**
 * A sorted list of lines in compressed blocks. A search unpacks only the block that has its key. A `Map` of all lines would
 * take tens of the isolate's 128 megabytes.
 */
import { deflateSync, inflateSync, strFromU8, strToU8 } from "fflate";

/** `start` numbers the block's first line. `packed` is a function, so that V8 creates its string only when it is called. */
export type Block = readonly [firstKey: string, start: number, packed: () => string];
type KeyOf = (line: string) => string;

/** Larger blocks compress better, but delay the first search. */
const BLOCK_LINES = 512;

/** Lines with equal keys stay in one block. */
export function pack(lines: readonly string[], keyOf: KeyOf): Block[] {
  const keys = lines.map(keyOf);
  const blocks: Block[] = [];
  for (let start = 0; start < lines.length;) {
    let end = start + BLOCK_LINES;
    while (end < lines.length && keys[end] === keys[end - 1]) end++;
    const bytes = deflateSync(strToU8(lines.slice(start, end).join("\n")), { level: 9 });
    blocks.push([keys[start] as string, start, () => bytes.toBase64()]);
    start = end;
  }
  return blocks;
}

export class PackedLines {
  readonly #blocks: readonly Block[];
  readonly #keyOf: KeyOf;
  readonly #unpacked = new Map<Block, readonly string[]>();

  constructor(blocks: readonly Block[], keyOf: KeyOf) {
    this.#blocks = blocks;
    this.#keyOf = keyOf;
  }

  /** The lines whose keys lie between `first` and `last`, including both. */
  find(first: string, last = first): string[] {
    const upTo = (key: string): number => countWhile(this.#blocks, ([firstKey]) => firstKey <= key);
    return this.#blocks.slice(Math.max(0, upTo(first) - 1), upTo(last)).flatMap((block) => {
      const lines = this.#linesOf(block);
      return lines.slice(
        countWhile(lines, (line) => this.#keyOf(line) < first),
        countWhile(lines, (line) => this.#keyOf(line) <= last),
      );
    });
  }

  at(index: number): string {
    const block = this.#blocks[countWhile(this.#blocks, ([, start]) => start <= index) - 1] as Block;
    return this.#linesOf(block)[index - block[1]] as string;
  }

  /** Unpacks the whole list. */
  containing(text: string): string[] {
    return this.#blocks.flatMap((block) => this.#linesOf(block).filter((line) => line.includes(text)));
  }

  #linesOf(block: Block): readonly string[] {
    return this.#unpacked.getOrInsertComputed(block, () =>
      strFromU8(inflateSync(Uint8Array.fromBase64(block[2]()))).split("\n"),
    );
  }
}

/** Binary search. The items for which `holds` is true must come first. */
function countWhile<T>(items: readonly T[], holds: (item: T) => boolean): number {
  let low = 0;
  let high = items.length;
  while (low < high) {
    const middle = (low + high) >> 1;
    if (holds(items[middle] as T)) low = middle + 1;
    else high = middle;
  }
  return low;
}
