/** Reads and writes the Markdown of the pages. */

export function proseOf(text: string): string {
  return text.replace(/^ *```[\s\S]*?^ *```$/gm, "");
}

/** The anchor that GitHub derives from a heading. */
export function anchorOf(heading: string): string {
  return heading
    .toLowerCase()
    .replace(/[^\w -]/g, "")
    .replaceAll(" ", "-");
}

export function anchorsOf(text: string): string[] {
  return (proseOf(text).match(/(?<=^#+ ).+/gm) ?? []).map(anchorOf);
}

export function table(head: readonly string[], rows: readonly (readonly string[])[]): string {
  const line = (cells: readonly string[]): string =>
    `| ${cells.map((cell) => cell.replaceAll("|", "\\|")).join(" | ")} |`;
  return [head, head.map(() => "---"), ...rows].map(line).join("\n");
}

/** Keeps the page's introduction, and replaces everything below the comment that marks the generated part. */
export function withGenerated(page: string, blocks: readonly string[]): string {
  const introduction = /^[\s\S]*?<!-- Everything below is generated .*-->/.exec(page)?.[0];
  if (introduction === undefined) throw new Error('The page lacks the comment "Everything below is generated".');
  return `${[introduction, ...blocks].join("\n\n")}\n`;
}
