import { expect, test } from "vitest";
import { IDLE_MS } from "../../hub-core/services/passive-health/sick-endpoint.ts";
import type { Target } from "../proxy/candidates.ts";
import { Sampler } from "./sampler.ts";

const TARGET = { cluster_id: "a", url: "http://a.example" } as Target;

/** Returns the seconds at which a visitor tries the ejected endpoint, if one arrives each second. */
function trials(seconds: number, passesAt: number): number[] {
  const sampler = new Sampler();
  return Array.from({ length: seconds }, (_, second) => second).filter((second) => {
    if (!sampler.tries(TARGET, false, true, 1_000 * second)) return false;
    sampler.noteRequest(TARGET, true);
    if (second === passesAt) sampler.notePassedTrial(TARGET);
    return true;
  });
}

test("an ejected endpoint gets a trial after 50 s, and fewer once it has failed one", () => {
  expect(trials(210, -1)).toEqual([50, 121, 192]);
});

test("PASSIVE-6: the next trial comes before the hubs take the endpoint for idle", () => {
  const seconds = trials(600, -1);
  const pauses = seconds.map((second, i) => second - (seconds[i - 1] ?? 0));
  expect(1_000 * Math.max(...pauses)).toBeLessThan(IDLE_MS);
});

test("after a passed trial, the next one follows within seconds, and the pauses begin again", () => {
  expect(trials(210, 121)).toEqual([50, 121, 125, 176]);
});
