/** Sanitises untrusted text for the terminal by neutralising control and bidirectional characters. */

/** Control characters, line separators and bidirectional formatting characters. */
const ACTIVE = /[\p{Cc}\u061C\u200E\u200F\u2028\u2029\u202A-\u202E\u2066-\u2069]/gu;

/** Replaces unsafe characters, including line breaks, with `?`. */
export function visibleLine(text: string): string {
  return text.replace(ACTIVE, "?");
}

/** Like `visibleLine`, but keeps line breaks. */
export function visibleText(text: string): string {
  return text.split("\n").map(visibleLine).join("\n");
}

/** Like `JSON.stringify`, but also escapes unsafe characters that it leaves alone, such as U+009B. */
export function visibleJson(value: unknown, indent?: number): string {
  return (JSON.stringify(value, null, indent) ?? "null").replace(ACTIVE, (character) =>
    character === "\n" ? character : `\\u${character.charCodeAt(0).toString(16).padStart(4, "0")}`,
  );
}
