/** Table cells and hints for traffic figures. */
import type { ComponentChildren } from "preact";
import type { Traffic, TrafficFigures } from "../../../hub-core/services/traffic/answers.ts";
import { amount, errorShare, isFailing, milliseconds, type Tally, tallyOf } from "../figures.ts";
import { Badge } from "./badge.tsx";
import type { Column } from "./table.tsx";
import { listed } from "./wording.ts";

export function Errors({ of }: { of: Tally }) {
  if (of.errors === 0) return <span class="dim">0</span>;
  const text = `${amount(of.errors)} (${errorShare(of)})`;
  return isFailing(of) ? <strong class="failing">{text}</strong> : <span>{text}</span>;
}

/** `figuresOf` returns undefined for a row without requests. The cells stay empty while `traffic` is unknown. */
export function figureColumns<Row>(
  traffic: Traffic | null,
  figuresOf: (row: Row, traffic: Traffic) => TrafficFigures | undefined,
): Column<Row>[] {
  const tally = (row: Row): Tally | null => {
    const figures = traffic && figuresOf(row, traffic);
    return figures ? tallyOf(figures) : traffic && { requests: 0, errors: 0 };
  };
  const column = (title: string, cell: (tally: Tally) => ComponentChildren): Column<Row> => ({
    title,
    isNumber: true,
    cell: (row) => {
      const known = tally(row);
      return known ? cell(known) : "–";
    },
  });
  const p95 = (row: Row): string => {
    const latency = traffic && figuresOf(row, traffic)?.latency_ms;
    return latency ? milliseconds(latency.p95) : "–";
  };
  return [
    column("Requests", ({ requests }) => amount(requests)),
    column("Errors", (known) => <Errors of={known} />),
    { title: "p95", isNumber: true, cell: p95 },
  ];
}

/** Warns that figures are too low because hubs did not answer. */
export function Incomplete({ traffic }: { traffic: Traffic | null }) {
  if (!traffic) return null;
  return (
    <>
      {traffic.uncounted && (
        <p class="hint">
          Requests to {listed(traffic.uncounted)} are not counted. With <code>delivery: dns</code>, they do not pass
          MPREG.
        </p>
      )}
      {traffic.missing.length > 0 && (
        <p>
          <Badge state="incomplete" tone="doubtful" /> The requests that were counted in{" "}
          {listed(traffic.missing.map(({ region }) => region))} are missing, because hubs there do not answer.
        </p>
      )}
    </>
  );
}
