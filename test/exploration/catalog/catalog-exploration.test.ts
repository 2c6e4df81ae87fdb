import { expect, test } from "vitest";
import { explore } from "../explore.ts";
import { Histories, SCENARIOS } from "./hubs.ts";

test.each(Object.entries(SCENARIOS))(
  "REG-15: every history of four steps keeps the promise: %s",
  (_, asks) => {
    const { violation, depth, states } = explore(new Histories(asks, 3), { states: 100_000, depth: 4 });
    expect({ trace: violation?.trace, depth }).toEqual({ trace: undefined, depth: 4 });
    expect(states).toBeGreaterThan(500);
  },
  120_000,
);
