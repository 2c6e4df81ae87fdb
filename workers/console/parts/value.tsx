import { pretty } from "./json.ts";

/** Shows a full JSON value in a scrollable block. */
export function Value({ of }: { of: unknown }) {
  // biome-ignore lint/a11y/noNoninteractiveTabindex: what scrolls must be reachable by keyboard
  return <pre tabIndex={0}>{pretty(of)}</pre>;
}
