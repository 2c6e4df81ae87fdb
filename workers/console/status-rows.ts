/** A site or a service in a list, with its state as visitors notice it. */
import type { SiteState } from "../../hub-core/apply/answers.ts";
import type { Traffic } from "../../hub-core/services/traffic/answers.ts";
import { isFailing, sumOf, tallyOf } from "./figures.ts";

export interface StatusRow {
  readonly name: string;
  readonly namespace: string;
  /** The service that the row links to. */
  readonly service: string;
  readonly detail: string;
  /** `failing` means that clusters are healthy, but visitors get errors. `vanished` means that they have no cluster. */
  readonly state: SiteState | "failing" | "maintenance" | "vanished";
  /** Picks the row's figures from an answer. */
  readonly countedIn: (traffic: Traffic) => Traffic["sites" | "services"][number][];
}

const WORST_FIRST: readonly StatusRow["state"][] = ["vanished", "down", "failing", "degraded", "maintenance", "up"];

export function isOut({ state }: StatusRow): boolean {
  return state === "down" || state === "vanished";
}

/** Marks the rows whose visitors get errors, and puts the worst first. */
export function judged(rows: readonly StatusRow[], recent: Traffic | null): StatusRow[] {
  const hasErrors = (row: StatusRow): boolean =>
    recent !== null && isFailing(sumOf(row.countedIn(recent).map(tallyOf)));
  return rows
    .map((row): StatusRow => (!isOut(row) && hasErrors(row) ? { ...row, state: "failing" } : row))
    .sort((a, b) => WORST_FIRST.indexOf(a.state) - WORST_FIRST.indexOf(b.state));
}
