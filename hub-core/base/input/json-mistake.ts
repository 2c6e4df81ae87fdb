/** Describes what is wrong with a JSON text. */

/** The message of `JSON.parse`, without the part of the text that it quotes, because that may be a secret. */
export function jsonMistake({ message }: SyntaxError): string {
  return message.replace(/, (\.\.\.)?".*/s, "");
}

/** Finds the first duplicate property name within an object of a valid JSON text. Returns null if there is none. */
export function repeatedName(text: string): string | null {
  const names: Set<string>[] = [];
  for (const { 0: token, 1: name = "", 2: colon, index } of text.matchAll(/("[^"\\]*(?:\\.[^"\\]*)*")(\s*:)?|[{}]/g)) {
    if (token === "{") names.push(new Set());
    else if (token === "}") names.pop();
    else if (colon !== undefined) {
      const known = names.at(-1);
      const key = JSON.parse(name) as string;
      if (known?.has(key)) return `the name ${name} is there twice in one object (${placeOf(text, index)})`;
      known?.add(key);
    }
  }
  return null;
}

function placeOf(text: string, at: number): string {
  const lines = text.slice(0, at).split("\n");
  return `line ${lines.length} column ${(lines.at(-1) ?? "").length + 1}`;
}
