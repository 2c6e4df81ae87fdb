/** Helpers for the generated pages. */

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
