/** Formats tables to fit the terminal, first by dropping optional columns and then by narrowing the widest. */
import { DEFAULT_NAMESPACE } from "../../hub-core/base/types.ts";
import { stringWidth } from "./string-width.cjs";
import { visibleLine } from "./visible.ts";

export interface Column<Row> {
  readonly title: string;
  readonly value: (row: Row) => string | number | null | undefined;
  readonly align?: "left" | "right";
  /** Marks the column as optional. Higher numbers are dropped first. */
  readonly spare?: number;
}

const GAP = "  ";
const LEAST_WIDTH = 6;
const LEAST_TERMINAL_WIDTH = 40;

export function table<Row>(all: readonly Column<Row>[], rows: readonly Row[], width: number = terminalWidth()): string {
  const columns = affordable(all, rows, width);
  const cells = rows.map((row) => columns.map((column) => printable(column.value(row))));
  const needed = columns.map((column) => neededBy(column, rows));
  const widths = fitted(needed, width - GAP.length * (columns.length - 1));
  const line = (texts: readonly string[]): string =>
    texts
      .map((text, i) => padded(cut(text, widths[i] ?? 0), widths[i] ?? 0, columns[i]?.align ?? "left"))
      .join(GAP)
      .trimEnd();
  return [line(columns.map((column) => column.title.toUpperCase())), ...cells.map(line)].join("\n");
}

const MOST_ROWS = 200;

/** A table that can have thousands of rows. A terminal gets the first ones, and a pipe or a file gets all. */
export function longTable<Row>(
  columns: readonly Column<Row>[],
  rows: readonly Row[],
  width: number = terminalWidth(),
): string {
  if (!process.stdout.isTTY || rows.length <= MOST_ROWS) return table(columns, rows, width);
  const more = `and ${rows.length - MOST_ROWS} more. To see all, add | less`;
  return `${table(columns, rows.slice(0, MOST_ROWS), width)}\n${more}`;
}

interface InNamespace {
  readonly namespace: string;
}

/** The column of a list whose rows may be in several namespaces. It is left out while all are in `default`. */
export function namespaceColumn(rows: readonly InNamespace[]): Column<InNamespace>[] {
  const isPlain = rows.every(({ namespace }) => namespace === DEFAULT_NAMESPACE);
  return isPlain ? [] : [{ title: "namespace", value: ({ namespace }) => namespace }];
}

/** One line for each property of a single thing. Properties without a value are left out. */
export function properties(all: Readonly<Record<string, string | number | null | undefined>>): string {
  const shown = Object.entries(all).filter(([, value]) => (value ?? "") !== "");
  const width = Math.max(...shown.map(([name]) => name.length));
  return shown.map(([name, value]) => `${name.padEnd(width)}${GAP}${printable(value)}`).join("\n");
}

export function percent(share: number): string {
  return `${Math.round(share * 100)}%`;
}

/** Latin letters, the ellipsis and the lines of a tree take one column each. */
const NARROW = /^[\u0020-\u007e\u00c0-\u024f\u2026\u2500-\u257f]*$/;

export function widthOf(text: string): number {
  return NARROW.test(text) ? text.length : stringWidth(text);
}

function neededBy<Row>(column: Column<Row>, rows: readonly Row[]): number {
  return rows.reduce((most, row) => Math.max(most, widthOf(printable(column.value(row)))), column.title.length);
}

/** Drops optional columns until the table fits. */
function affordable<Row>(all: readonly Column<Row>[], rows: readonly Row[], width: number): readonly Column<Row>[] {
  let kept = all.map((column) => ({ column, needed: neededBy(column, rows) }));
  while (kept.reduce((sum, { needed }) => sum + needed + GAP.length, -GAP.length) > width) {
    const most = Math.max(...kept.map(({ column }) => column.spare ?? 0));
    if (most === 0) break;
    kept = kept.filter(({ column }) => (column.spare ?? 0) < most);
  }
  return kept.map(({ column }) => column);
}

/** Narrows the widest column repeatedly until all fit or have the minimum width. */
export function fitted(needed: readonly number[], width: number): number[] {
  const widths = [...needed];
  let over = widths.reduce((sum, w) => sum + w, 0) - width;
  while (over > 0) {
    const widest = Math.max(...widths);
    if (widest <= LEAST_WIDTH) break;
    widths[widths.indexOf(widest)] = widest - 1;
    over -= 1;
  }
  return widths;
}

function printable(value: string | number | null | undefined): string {
  return value === null || value === undefined ? "-" : visibleLine(String(value));
}

function cut(text: string, width: number): string {
  if (widthOf(text) <= width) return text;
  let kept = "";
  let used = 0;
  for (const { segment } of new Intl.Segmenter().segment(text)) {
    used += widthOf(segment);
    if (used >= width) break;
    kept += segment;
  }
  return `${kept}…`;
}

function padded(text: string, width: number, align: "left" | "right"): string {
  const space = " ".repeat(Math.max(0, width - widthOf(text)));
  return align === "right" ? space + text : text + space;
}

/** Wraps text with a hanging indent. Overlong words are not split, so that they can be copied. */
export function wrapped(text: string, indent: string, width: number = terminalWidth()): string {
  const lines: string[] = [];
  let line = "";
  for (const word of text.split(/(?<=\S) /)) {
    const longer = line === "" ? word : `${line} ${word}`;
    if (line === "" || widthOf(longer) <= width) line = longer;
    else {
      lines.push(line);
      line = indent + word;
    }
  }
  return [...lines, line].join("\n");
}

/** The first items, and a last one that counts the others and ends with `hint`. */
export function firstOf(items: readonly string[], most: number, hint?: string): string[] {
  return [...items.slice(0, most), ...andMore(items.length - most, hint)];
}

/** A few of `count` names, for a sentence. */
export function someOf(names: readonly string[], count = names.length): string {
  const shown = names.slice(0, 5);
  return [shown.join(", "), ...andMore(count - shown.length, "")].join(" ");
}

export function andMore(count: number, hint = ", which --json lists"): string[] {
  return count > 0 ? [`and ${count} more${hint}`] : [];
}

/** The terminal's width. Redirected output has no limit unless COLUMNS is set. */
export function terminalWidth(): number {
  const told = Number(process.env.COLUMNS);
  // A terminal without a size, as in some containers and CI jobs, reports 0 columns.
  return (
    process.stdout.columns ||
    (Number.isInteger(told) && told > 0 ? Math.max(LEAST_TERMINAL_WIDTH, told) : Number.POSITIVE_INFINITY)
  );
}
