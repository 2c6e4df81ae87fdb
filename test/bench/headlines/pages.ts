/** The blocks of the manual that a run replaces. They include the tables behind the headlines, so that both agree. */
import { table } from "../../docs/markdown.ts";
import type { Report } from "../table.ts";
import { headlinesOf, type Run, summaryOf, titled } from "./rows.ts";

/** Each of these blocks is named after the beginning of its table's title. */
const COMPARISONS = ["writes", "linearizable reads", "a write reaches", "look-ups", "proxied requests", "last use"];

export const PAGES: Readonly<Record<string, readonly string[]>> = {
  "README.md": ["summary"],
  "docs/reference/BENCHMARKS.md": ["headlines", "size", "source", ...COMPARISONS],
};

const SOURCE = "These figures are from the same run and machine as the [headline figures](#headline-figures).";

export function blockOf(run: Run, block: string): string {
  const headlines = headlinesOf(run);
  if (block === "summary") return tableOf(summaryOf(run));
  if (block === "headlines") return `${tableOf(headlines)}\n\n${headlines.notes.join(" ")}`;
  if (block === "size") return `${tableOf(titled(run.size, "A region of"))}\n\n${SOURCE}`;
  return block === "source" ? SOURCE : tableOf(titled(run.comparison, block));
}

export function withBlocks(page: string, blocks: readonly string[], textOf: (block: string) => string): string {
  return blocks.reduce((text, block) => {
    const start = `<!-- measured: ${block} -->`;
    const end = "<!-- end -->";
    const between = new RegExp(`${start}(?:(?!<!--)[^])*${end}`);
    if (!between.test(text)) throw new Error(`A page lacks ${start} or its ${end}. Restore both comments.`);
    return text.replace(between, () => [start, textOf(block), end].join("\n\n"));
  }, page);
}

function tableOf({ columns, rows }: Pick<Report, "columns" | "rows">): string {
  const texts = rows.map((row) => row.map(String));
  return table(columns, texts);
}
