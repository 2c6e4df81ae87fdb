/** Returns undefined if the text is not JSON. It rounds large numbers, so users' values need `parseExactly`. */
export function parseJson(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return undefined;
  }
}
