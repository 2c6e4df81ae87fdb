/** Random ids for requests, traces and decisions. The bytes are drawn in bulk, because each call into the runtime is slow. */

export const POOL_BYTES = 4_096;
const HEX_DIGITS = Array.from("0123456789abcdef", (digit) => digit.charCodeAt(0));
const pool = new Uint8Array(POOL_BYTES);
let used = POOL_BYTES;

/** Returns a function that yields `template` with a random hex digit for each `x`, and one of `89ab` for each `y`. */
export function randomIds(template: string): () => string {
  const codes = Array.from(template, (character) => character.charCodeAt(0));
  const placesOf = (mark: string): number[] => [...codes.keys()].filter((at) => template[at] === mark);
  const digits = placesOf("x");
  const variants = placesOf("y");
  return () => {
    if (used + codes.length > POOL_BYTES) {
      crypto.getRandomValues(pool);
      used = 0;
    }
    for (const at of digits) codes[at] = HEX_DIGITS[(pool[used++] as number) & 0xf] as number;
    for (const at of variants) codes[at] = HEX_DIGITS[8 + ((pool[used++] as number) & 0x3)] as number;
    return String.fromCharCode(...codes);
  };
}

/** A UUID of version 4 (RFC 9562 §5.4), like `crypto.randomUUID`, which browsers offer only to secure pages. */
export const randomUuid = randomIds("xxxxxxxx-xxxx-4xxx-yxxx-xxxxxxxxxxxx");
