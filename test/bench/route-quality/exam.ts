/** The questions that every scenario asks, and the rules by which the answers are marked. Nothing here does I/O. */
import { dice, shuffled } from "./dice.ts";
import { type Matrix, msBetween } from "./matrix.ts";
import { hasDataCentre, kmBetween, type Place } from "./places.ts";

/** Each place has one cluster. Both are named by the index of the place in the matrix. */
export interface Exam {
  readonly matrix: Matrix;
  /** The clusters of each service. */
  readonly services: readonly (readonly number[])[];
  /** The places from which traffic comes. */
  readonly callers: readonly number[];
}

export interface Question {
  readonly place: number;
  readonly service: number;
}

/** The clusters that were chosen for each question, by `keyOf`. Each entry of a list is equally likely. */
export type Answers = Readonly<Record<string, readonly number[]>>;

/** Stands for an error instead of a cluster. */
export const NO_CLUSTER = -1;

const OFFERED = 5;
const SERVICES = 60;
const CALLERS = 8;
/** The reference promises to spread clients over clusters that are this close, so choosing any of them is right. */
export const TOLERANCE = { ms: 2, share: 0.05 };

export const keyOf = ({ place, service }: Question): string => `${place} ${service}`;

export function examOf(matrix: Matrix, seed: number): Exam {
  const all = [...matrix.places.keys()];
  const roll = dice(seed, "services");
  const lacksEdge = (place: number): number => Number(!hasDataCentre(matrix.places[place] as Place));
  return {
    matrix,
    services: Array.from({ length: SERVICES }, () => shuffled(all, roll).slice(0, OFFERED)),
    callers: shuffled(all, dice(seed, "callers"))
      .sort((a, b) => lacksEdge(a) - lacksEdge(b))
      .slice(0, CALLERS),
  };
}

/** Up to `most` questions from each place. A service with a cluster in the client's own place would be too easy. */
export function questionsOf(exam: Exam, places = [...exam.matrix.places.keys()], most = SERVICES): Question[] {
  return places.flatMap((place) =>
    exam.services.flatMap((clusters, service) => (clusters.includes(place) ? [] : [{ place, service }])).slice(0, most),
  );
}

export function offeredFor({ services }: Exam, { service }: Question): readonly number[] {
  return services[service] ?? [];
}

/** The one definition of a wrong choice. */
export function isWrong(exam: Exam, question: Question, chosen: number): boolean {
  const offered = offeredFor(exam, question);
  if (!offered.includes(chosen)) return true;
  const best = Math.min(...offered.map((cluster) => msBetween(exam.matrix, question.place, cluster)));
  return msBetween(exam.matrix, question.place, chosen) - best > Math.max(TOLERANCE.ms, TOLERANCE.share * best);
}

/** Each question has the same weight, however often it was asked. A question without an answer is wrong. */
export function wrongPercent(exam: Exam, questions: readonly Question[], answers: Answers): number {
  const shares = questions.map((question) => {
    const chosen = answers[keyOf(question)] ?? [];
    return chosen.length === 0 ? 1 : chosen.filter((one) => isWrong(exam, question, one)).length / chosen.length;
  });
  return (100 * shares.reduce((sum, share) => sum + share, 0)) / shares.length;
}

/** Returns the answers of a router that knows only the distance on a globe. */
export function globeAnswers(exam: Exam, questions: readonly Question[]): Answers {
  const { places } = exam.matrix;
  return Object.fromEntries(
    questions.map((question) => {
      const km = (cluster: number): number => kmBetween(places[question.place] as Place, places[cluster] as Place);
      return [keyOf(question), [offeredFor(exam, question).reduce((a, b) => (km(b) < km(a) ? b : a))]];
    }),
  );
}

/** Whether a client returned to a cluster that it had left. One move is learning, and the way back is a flap. */
export function flaps(chosen: readonly number[]): boolean {
  const visits = chosen.filter((cluster, at) => cluster !== chosen[at - 1]);
  return new Set(visits).size < visits.length;
}

/** A real request, and the cluster that answered it. */
export interface Trip extends Question {
  readonly sentAt: number;
  readonly reached: number;
}

export function answersOf(trips: readonly Trip[]): Answers {
  const groups = Object.entries(Object.groupBy(trips, keyOf));
  return Object.fromEntries(groups.map(([key, group = []]) => [key, group.map(({ reached }) => reached)]));
}

/** Milliseconds from `since` to the last trip that `isBad`. Infinity if a question's own last trip was still bad. */
export function settlingMs(trips: readonly Trip[], since: number, isBad: (trip: Trip) => boolean): number {
  const inOrder = trips.toSorted((a, b) => a.sentAt - b.sentAt);
  const lastOfEach = new Map(inOrder.map((trip) => [keyOf(trip), trip]));
  if (trips.length === 0 || [...lastOfEach.values()].some(isBad)) return Infinity;
  return (inOrder.findLast(isBad)?.sentAt ?? since) - since;
}
