/** The boolean that a text such as `true`, `Off` or `1` stands for. Undefined for any other text. */
export function booleanIn(text: string): boolean | undefined {
  if (/^(true|on|yes|1)$/i.test(text)) return true;
  return /^(false|off|no|0)$/i.test(text) ? false : undefined;
}
