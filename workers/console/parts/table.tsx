import { useSignal } from "@preact/signals";
import type { ComponentChildren } from "preact";
import { useSize } from "./size.ts";

export interface Column<Row> {
  readonly title: string;
  readonly cell: (row: Row) => ComponentChildren;
  /** Right-aligns the column and uses tabular digits. */
  readonly isNumber?: boolean;
}

interface TableProps<Row> {
  /** Accessible name of the table. */
  readonly caption: string;
  readonly columns: readonly Column<Row>[];
  readonly rows: readonly Row[];
  readonly keyOf: (row: Row) => string;
  readonly isSelected?: (row: Row) => boolean;
  readonly isAlarming?: (row: Row) => boolean;
  /** Number of rows to show until the user clicks "Show all". */
  readonly most?: number;
}

/** The first column names the row. Wide tables scroll on their own, also by keyboard. */
export function Table<Row>({
  caption,
  columns,
  rows,
  keyOf,
  isSelected,
  isAlarming,
  most = Infinity,
}: TableProps<Row>) {
  const isAll = useSignal(false);
  const shown = isAll.value ? rows : rows.slice(0, most);
  const look = ({ isNumber }: Column<Row>): string | undefined => (isNumber ? "number" : undefined);
  const [frame, frameSize] = useSize<HTMLDivElement>();
  const [table, tableSize] = useSize<HTMLTableElement>();
  const overflows = (tableSize.value?.width ?? 0) > (frameSize.value?.width ?? Infinity);
  return (
    <div class={overflows ? "table overflows" : "table"}>
      {/* Show a hint, because phones have no visible scroll bar. */}
      {overflows && <p class="scroll-hint">Scroll sideways for more columns →</p>}
      {/* biome-ignore lint/a11y/noNoninteractiveTabindex: what scrolls must be reachable by keyboard */}
      <div class="scroll" tabIndex={0} ref={frame}>
        <table aria-label={caption} ref={table}>
          <thead>
            <tr>
              {columns.map((column) => (
                <th key={column.title} scope="col" class={look(column)}>
                  {column.title}
                </th>
              ))}
            </tr>
          </thead>
          <tbody>
            {shown.map((row) => (
              <tr key={keyOf(row)} class={isSelected?.(row) ? "selected" : isAlarming?.(row) ? "alarming" : undefined}>
                {columns.map((column, index) =>
                  index === 0 ? (
                    <th key={column.title} scope="row" class={look(column)}>
                      <span class="row-name">{column.cell(row)}</span>
                    </th>
                  ) : (
                    <td key={column.title} class={look(column)}>
                      {column.cell(row)}
                    </td>
                  ),
                )}
              </tr>
            ))}
          </tbody>
        </table>
      </div>
      {shown.length < rows.length && (
        <button
          type="button"
          class="quiet"
          onClick={() => {
            isAll.value = true;
          }}
        >
          Show all {rows.length}
        </button>
      )}
    </div>
  );
}
