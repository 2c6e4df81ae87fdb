import { expect, test } from "vitest";
import { FIRST } from "./addresses.ts";
import type { Visit } from "./clusters.ts";
import { type Exam, examOf, flaps, isWrong, NO_CLUSTER, questionsOf, settlingMs, type Trip } from "./exam.ts";
import { choices, duration, HALF, isMissed, NO_AIM, NO_WORSE, sideEffects } from "./findings.ts";
import { generatedMatrix } from "./matrix.ts";

/** The clients are in the place 0. On the globe, the places lie in the order of their indexes. */
const ROUND_TRIPS = [1, 12.1, 12, 10, 105.1, 105, 100];
const exam: Exam = {
  matrix: {
    places: ROUND_TRIPS.map((_, at) => ({ name: String(at), latitude: 0, longitude: at })),
    ms: [ROUND_TRIPS],
  },
  services: [
    [1, 2, 3],
    [4, 5, 6],
  ],
  callers: [0],
};
const near = { place: 0, service: 0 };
const far = { place: 0, service: 1 };

test("a choice is wrong if it is more than 2 ms and more than 5 % slower than the best, or is not offered", () => {
  expect([1, 2, 3, 0, NO_CLUSTER].map((chosen) => isWrong(exam, near, chosen))).toEqual([
    true,
    false,
    false,
    true,
    true,
  ]);
  expect([4, 5, 6].map((chosen) => isWrong(exam, far, chosen))).toEqual([true, false, false]);
});

test("each question has the same weight, and a missing answer is wrong", () => {
  const job = { exam, map: { "0 0": [3] } };
  const finding = choices(job, "", [near, far], { "0 0": [1, 3, 3, 3], "0 1": [6] }, HALF);
  expect(finding).toMatchObject({ value: 12.5, map: 50, globe: 100, limit: 25, questions: 2 });
});

test("an aim is missed above its limit, and by a figure that was never reached or has no questions", () => {
  const job = { exam, map: { "0 0": [3] } };
  const answers = (wrong: number) => ({ "0 0": Array.from({ length: 100 }, (_, at) => (at < wrong ? 1 : 3)) });
  const findings = [
    choices(job, "", [near], answers(1), NO_WORSE),
    choices(job, "", [near], answers(2), NO_WORSE),
    choices(job, "", [near], answers(100), NO_AIM),
    choices(job, "", [], {}, NO_WORSE),
    duration("", Infinity, 60_000, 1),
  ];
  expect(findings.map(isMissed)).toEqual([false, true, false, true, true]);
});

test("an exam has five different clusters for each service, and no question from a cluster's own place", () => {
  const drawn = examOf(generatedMatrix(12, 1), 1);
  expect(drawn.services.map((clusters) => new Set(clusters).size)).toEqual(Array(60).fill(5));
  const questions = questionsOf(drawn);
  expect(questions).toHaveLength(60 * 7);
  expect(questions.filter(({ place, service }) => drawn.services[service]?.includes(place))).toEqual([]);
});

test("a move is no flap, but a return is", () => {
  expect(
    [
      [1, 1],
      [1, 2, 2, 3],
      [1, 2, 2, 1],
    ].map(flaps),
  ).toEqual([false, false, true]);
});

test("traffic has settled after its last bad request, unless a question ends with one", () => {
  const trips = (reached: number[]): Trip[] => reached.map((to, at) => ({ ...near, sentAt: 100 + at, reached: to }));
  const isBad = ({ reached }: Trip): boolean => reached === 1;
  expect(settlingMs(trips([1, 3, 1, 3]).reverse(), 90, isBad)).toBe(12);
  expect(settlingMs(trips([3]), 90, isBad)).toBe(0);
  expect(settlingMs([...trips([3, 1]), { ...far, sentAt: 200, reached: 6 }], 90, isBad)).toBe(Infinity);
  expect(settlingMs([], 90, isBad)).toBe(Infinity);
});

test("probes, work and visits to unused clusters are counted, and the hubs' checks are not", () => {
  const visit = (kind: Visit["kind"], source: number, place: number): Visit => ({
    kind,
    ends: { source, destination: FIRST.cluster + place },
  });
  const visits = [
    visit("check", FIRST.region, 6),
    visit("probe", FIRST.caller, 3),
    visit("probe", FIRST.edge, 4),
    visit("work", FIRST.caller, 1),
  ];
  expect(sideEffects(exam, [[near]], visits, 30_000).map(({ value }) => value)).toEqual([4, 1, 1]);
});
