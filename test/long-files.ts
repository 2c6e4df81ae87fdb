/** Test files that would make `npm test` too slow. They run with the tests on real processes. */

/** These start the runtime again and again, or wait for its timers. */
export const LONG_HUB_FILES = [
  "agent",
  "binding",
  "busy-link",
  "checks",
  "doubts",
  "drain",
  "edge-routing",
  "eviction",
  "faults",
  "federation",
  "hibernation",
  "joined",
  "key-rotation",
  "leave",
  "observability",
  "peering",
  "proxy",
  "region-restart",
  "rest",
  "secrets",
  "storage",
  "versions",
  "watch",
  "mail",
].map((name) => `test/hubs/${name}.test.ts`);

/** These simulate one scenario at length. */
export const LONG_SIMULATION_FILES = [
  "cut-road",
  "dns/dns",
  "joiner",
  "outages/outages",
  "programs/client",
  "programs/instances",
  "programs/kubernetes",
  "simulation",
  "strong-reads",
].map((name) => `test/simulation/${name}.test.ts`);
