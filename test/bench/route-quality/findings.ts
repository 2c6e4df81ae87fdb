/** The aims, and the rows of the report that compare a figure with them. */
import { FIRST } from "./addresses.ts";
import type { Visit } from "./clusters.ts";
import { type Answers, type Exam, globeAnswers, offeredFor, type Question, wrongPercent } from "./exam.ts";

export interface Finding {
  readonly subject: string;
  readonly unit: "%" | "s" | "";
  readonly value: number | "never";
  /** The highest value that meets the aim. Null for a figure that is only reported. */
  readonly limit: number | null;
  readonly questions?: number;
  readonly globe?: number;
  readonly map?: number;
}

/** Gives the limit for the percentage of wrong choices, from that of the map alone. */
export type Aim = (map: number) => number | null;

export const NO_WORSE: Aim = (map) => map + 1;
export const HALF: Aim = (map) => map / 2;
export const NO_AIM: Aim = () => null;

/** The judge's reading of "a few": less than one a second, while a caller uses 50 services. */
const MOST_PROBES_A_MINUTE = 60;

export function isMissed({ value, limit }: Finding): boolean {
  return limit !== null && (value === "never" || !(value <= limit));
}

export function choices(
  { exam, map }: { readonly exam: Exam; readonly map: Answers },
  subject: string,
  questions: readonly Question[],
  answers: Answers,
  aim: Aim,
): Finding & { readonly value: number } {
  const mapAlone = wrongPercent(exam, questions, map);
  return {
    ...{ subject, unit: "%", value: wrongPercent(exam, questions, answers), limit: aim(mapAlone) },
    ...{
      questions: questions.length,
      map: mapAlone,
      globe: wrongPercent(exam, questions, globeAnswers(exam, questions)),
    },
  };
}

export function duration(subject: string, ms: number, limitMs: number, questions: number): Finding {
  return { subject, unit: "s", value: ms === Infinity ? "never" : ms / 1_000, limit: limitMs / 1_000, questions };
}

/** Counts probes and other extra requests at the clusters. `asked` has the questions of each caller. */
export function sideEffects(
  exam: Exam,
  asked: readonly (readonly Question[])[],
  visits: readonly Visit[],
  ms: number,
): Finding[] {
  const callerOf = ({ ends }: Visit): number | null =>
    ends && ends.source >= FIRST.edge ? ends.source - (ends.source >= FIRST.caller ? FIRST.caller : FIRST.edge) : null;
  const used = asked.map((questions) => new Set(questions.flatMap((question) => offeredFor(exam, question))));
  const extra = visits.filter(({ kind }) => kind !== "check");
  const isStray = (visit: Visit): boolean =>
    used[callerOf(visit) ?? -1]?.has((visit.ends?.destination ?? 0) - FIRST.cluster) === false;
  const probes = extra.filter(({ kind }) => kind === "probe").length;
  const count = (subject: string, value: number, limit: number): Finding => ({ subject, unit: "", value, limit });
  return [
    count("probes a minute for each caller", (probes * 60_000) / ms / asked.length, MOST_PROBES_A_MINUTE),
    count("other requests that ran the application", extra.length - probes, 0),
    count("visits to clusters of unused services", extra.filter(isStray).length, 0),
  ];
}
