/** Bugs that let two clusters of a `single_active` service get requests at the same time, or end a lease needlessly. */
import type { Mutant } from "./mutant.ts";

const SMALL = ["--single-active", "--hubs", "4", "--regions", "3", "--clients", "0", "--state-writes", "1"];
const struck = (faults: string, everySeconds = 4): string[] => [
  ...SMALL,
  "--minutes",
  "2",
  "--exactly",
  "--every",
  String(everySeconds),
  "--faults",
  faults,
];

export const ACTIVE_MUTANTS: readonly Mutant[] = [
  {
    name: "changes the active cluster without waiting for the leases",
    file: "hub-core/services/active/active-clusters.ts",
    find: "haveLeasesEnded: progress.wait?.isOver === true,",
    replace: "haveLeasesEnded: true,",
    scenario: struck("none"),
    withinSeeds: 2,
  },
  {
    name: "renews a lease without a quorum",
    file: "hub-core/services/active/hub-leases.ts",
    find: "if (!reply.ok) return;",
    replace: "",
    // The other hubs must keep their quorum, or they could not change the active cluster.
    scenario: struck("isolation", 15),
    withinSeeds: 6,
  },
  {
    name: "counts a jump of the clock towards the wait for the leases",
    file: "hub-core/services/active/timing.ts",
    find: "Math.min(now - this.#lookedAt, this.#leaseMs / 40)",
    replace: "now - this.#lookedAt",
    scenario: struck("clock-jump", 60),
    withinSeeds: 8,
  },
  {
    name: "counts a lease from the arrival of its answer",
    file: "hub-core/services/active/lease.ts",
    find: "const until = askedAt + ",
    replace: "const until = time + ",
    scenario: struck("none"),
    withinSeeds: 4,
  },
  {
    name: "keeps its leases when its clock goes back",
    file: "hub-core/services/active/lease.ts",
    find: "if (now < this.#latest - JITTER_MS) {",
    replace: "if (now < 0) {",
    scenario: struck("none"),
    withinSeeds: 4,
  },
  {
    name: "takes the clock of a request with an overdue timer for a step",
    file: "lib/isolate-clock.ts",
    find: "this.#latest = Math.max(this.#latest, this.#read());",
    replace: "this.#latest = this.#read();",
    scenario: struck("none"),
    withinSeeds: 2,
  },
  {
    name: "notices no step of the clock when a request begins",
    file: "lib/isolate-clock.ts",
    find: "this.#set(this.#read());",
    replace: "",
    scenario: struck("none"),
    withinSeeds: 6,
  },
  {
    name: "notices no step of the clock while only a connection is open",
    file: "lib/isolate-clock.ts",
    find: "if (reading < previous) this.#set(reading);",
    replace: "",
    scenario: struck("none"),
    withinSeeds: 6,
  },
  {
    name: "passes a lease on by a clock that a pause has left behind",
    file: "hub-core/services/active/hub-leases.ts",
    find: "Math.max(0, askedAt - this.#clock)",
    replace: "0",
    scenario: struck("freeze"),
    withinSeeds: 6,
  },
  {
    name: "takes a former primary for a standby",
    file: "hub-core/services/active/candidates.ts",
    find: "isFormerPrimary: former.has(id)",
    replace: "isFormerPrimary: false",
    scenario: struck("none"),
    withinSeeds: 4,
  },
  {
    name: "takes a failed promotion for a success",
    file: "hub-core/services/active/next-step.ts",
    find: "result?.error === null",
    replace: "result",
    scenario: struck("none"),
    withinSeeds: 4,
  },
];
