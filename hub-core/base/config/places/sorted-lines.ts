/**
 * Binary search over the lines of a sorted text. A `Map` of the same data would take tens of the isolate's 128
 * megabytes.
 */

/** All lines whose key is `key`, in their order. `keyOf` reads the key of a line. */
export function linesOf(text: string, key: string, keyOf: (line: string) => string): string[] {
  const found: string[] = [];
  for (let start = firstNotBefore(text, key, keyOf); start < text.length; ) {
    const line = lineAt(text, start);
    if (keyOf(line) !== key) break;
    found.push(line);
    start += line.length + 1;
  }
  return found;
}

export function lineAt(text: string, start: number): string {
  return text.slice(start, text.indexOf("\n", start));
}

/** Returns the offset of the first line whose key is not less than `key`. */
export function firstNotBefore(text: string, key: string, keyOf: (line: string) => string): number {
  let [low, high] = [0, text.length];
  while (low < high) {
    const middle = Math.floor((low + high) / 2);
    const start = text.lastIndexOf("\n", middle - 1) + 1;
    const line = lineAt(text, start);
    if (keyOf(line) < key) low = start + line.length + 1;
    else high = start;
  }
  return low;
}
