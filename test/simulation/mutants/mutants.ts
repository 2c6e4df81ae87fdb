/** Typical protocol bugs that the simulator must catch when they are injected. */

import { ACTIVE_MUTANTS } from "./active-mutants.ts";
import { CATALOG_MUTANTS } from "./catalog-mutants.ts";
import { CONSENSUS_MUTANTS } from "./consensus-mutants.ts";
import { DNS_MUTANTS } from "./dns-mutants.ts";
import { FAILOVER_MUTANTS } from "./failover-mutants.ts";
import { LOAD_MUTANTS } from "./load-mutants.ts";
import { MONTH_MUTANTS } from "./month-mutants.ts";
import type { Mutant } from "./mutant.ts";
import { OPERATOR_MUTANTS } from "./operator-mutants.ts";
import { OVERLOAD_MUTANTS } from "./overload-mutants.ts";
import { PROGRAM_MUTANTS } from "./program-mutants.ts";
import { STATE_MUTANTS } from "./state-mutants.ts";

const SMALL = ["--hubs", "6", "--minutes", "1"];
const calm = (...more: string[]): string[] => ["--group", "6", "--minutes", "1", "--clusters", "2", ...more];
const struck = (faults: string, ...more: string[]): string[] => [...SMALL, "--exactly", "--faults", faults, ...more];

export const MUTANTS: readonly Mutant[] = [
  {
    name: "hears that it is suspected and says nothing",
    file: "hub-core/protocols/membership/local-member.ts",
    find: "if (incarnation >= this.#incarnation) this.#refute(update.kind, incarnation, ctx);",
    replace: "if (incarnation < 0) this.#refute(update.kind, incarnation, ctx);",
    scenario: struck("partition,freeze"),
    withinSeeds: 6,
  },
  {
    name: "starts again with the incarnation it had",
    file: "hub-core/hub/identity.ts",
    find: "incarnation: (stored?.incarnation ?? 0) + 1,",
    replace: "incarnation: Math.max(1, stored?.incarnation ?? 0),",
    scenario: struck("crash,eviction"),
    withinSeeds: 6,
  },
  {
    name: "fails a member that paused for less than the tolerance",
    file: "hub-core/protocols/membership/suspicion-tracker.ts",
    find: "const minMs = pauseToleranceMs + PAUSE_MARGIN_MS;",
    replace: "const minMs = pauseToleranceMs / 8;",
    scenario: calm("--exactly", "--faults", "pause"),
    withinSeeds: 20,
  },
  {
    name: "keeps a link on which its peer does not answer",
    file: "hub-core/protocols/links/links.ts",
    find: "link.closeAt = this.#times.answeredBy(now, this.#replyTimeout.with(peer, this.#o.rttMs(peer), now));",
    replace: "link.closeAt = Number.POSITIVE_INFINITY;",
    scenario: ["--hubs", "8", "--minutes", "2", "--every", "4", "--exactly", "--faults", "mute-link"],
    withinSeeds: 6,
  },
  {
    name: "never fails anyone",
    file: "hub-core/protocols/membership/suspicion-tracker.ts",
    find: "if (deadline <= now) this.#fail(suspect.identity.hubId, ctx);",
    replace: "if (deadline < 0) this.#fail(suspect.identity.hubId, ctx);",
    scenario: struck("silent-death,crash"),
    withinSeeds: 6,
  },
  {
    name: "does not redial members that it failed",
    file: "hub-core/protocols/membership/reconnector.ts",
    find: "if (id !== undefined) this.#reconnect(id, ctx);",
    replace: "if (id === options.self.hubId) this.#reconnect(id, ctx);",
    scenario: struck("partition"),
    withinSeeds: 6,
  },
  {
    name: "compares no views after a link opens, nor ever",
    file: "hub-core/protocols/gossip/anti-entropy.ts",
    find: 'this.#transmitter.send(peer, { kind: "gossip-digest", first, second, isLean: lean.isLean }, out);',
    replace:
      'if (first === second + 1) this.#transmitter.send(peer, { kind: "gossip-digest", first, second, isLean: lean.isLean }, out);',
    scenario: struck("partition"),
    withinSeeds: 6,
  },
  {
    name: "lets frames leave before its writes are durable",
    file: "test/simulation/runner.ts",
    find: "const commitsBefore = hub.storage.commits;\n    hub.storage.commit(writes);",
    replace: "const commitsBefore = hub.storage.commits;",
    scenario: struck("crash"),
    withinSeeds: 2,
  },
  {
    name: "lets another hub's running copy of a canary supersede its stop",
    file: "hub-core/services/canary/run.ts",
    find: "CANARY_STATES.indexOf(a.state) - CANARY_STATES.indexOf(b.state) ||",
    replace: "",
    scenario: struck("partition", "--canaries"),
    withinSeeds: 4,
  },
  {
    name: "advances a canary without enough requests",
    file: "hub-core/services/canary/verdict.ts",
    find: "if (fewest < minRequests && !isOneSided) {",
    replace: "if (fewest < 0) {",
    scenario: struck("none", "--canaries"),
    withinSeeds: 4,
  },
  {
    name: "announces a weak spot that it has announced before",
    file: "hub-core/services/what-if/watch.ts",
    find: "[next.spare, spot] = [spare, stranding];",
    replace: "[next.spare, spot] = [was.spare + 1, stranding];",
    scenario: "--hubs 3 --regions 2 --minutes 20 --clusters 10 --clients 0 --state-writes 0 --faults none".split(" "),
    withinSeeds: 8,
  },
  {
    name: "opens links past its limit",
    file: "hub-core/protocols/links/links.ts",
    find: "if (this.#byPeer.size < this.#o.network.maxConnections) return true;",
    replace: "if (this.#byPeer.size < 10_000) return true;",
    scenario: ["--group", "40", "--minutes", "0.5", "--clusters", "2", "--faults", "none"],
    withinSeeds: 4,
  },
  {
    name: "routes to clusters that are down",
    file: "hub-core/catalog/routing/admission.ts",
    find: 'if (standing === "failing" || (standing === "ejected" && !ignoresEjection)) return HEALTH;',
    replace: 'if (!candidate.offered.healthy) return verdict("health");',
    scenario: calm("--faults", "none", "--clusters", "12"),
    withinSeeds: 6,
  },
  {
    name: "routes to clusters that drain",
    file: "hub-core/catalog/routing/admission.ts",
    find: 'if (standing === "draining") return verdict("drain");',
    replace: 'if (standing === "draining" && !candidate.offered.healthy) return verdict("drain");',
    scenario: calm("--faults", "none", "--clusters", "12"),
    withinSeeds: 6,
  },
  {
    name: "takes older news of a member",
    file: "hub-core/protocols/membership/merge.ts",
    find: "if (known && !supersedes({ incarnation, state }, known)) return this.#learnRole(known, update, via, ctx);",
    replace: "if (known?.incarnation === incarnation && known.state === state) return;",
    scenario: ["--hubs", "9", "--minutes", "3", "--exactly", "--faults", "crash,eviction,partition,reordering,loss"],
    withinSeeds: 6,
  },
  {
    name: "accepts a record with a lower number than the one it has",
    file: "hub-core/catalog/registry/records/record-store.ts",
    find: 'if (log.seen(seq) && seq <= (this.#givenUp.get(origin) ?? seq)) return "stale";\n    const known = log.newest(key);\n    if (known && known.seq >= seq) {',
    replace: "const known = log.newest(key);\n    if (known && known.seq === seq) {",
    scenario: [
      "--hubs",
      "9",
      "--minutes",
      "3",
      "--exactly",
      "--faults",
      "reordering,loss,partition",
      "--clusters",
      "60",
    ],
    withinSeeds: 10,
  },
  {
    name: "takes more clusters than its limit",
    file: "hub-core/catalog/registry/owned/owned-clusters.ts",
    find: "return this.size < this.capacity;",
    replace: "return this.size < 10 * this.capacity;",
    scenario: ["--hubs", "2", "--minutes", "0.2", "--clusters", "150", "--faults", "none"],
    withinSeeds: 2,
  },
  {
    name: "takes a closed socket for a death and asks nobody",
    file: "hub-core/protocols/membership/membership.ts",
    find: "this.#detector.check(peer, true, ctx);",
    replace: 'this.#merge.accuse(peer, "closed", ctx.now, ctx);\n      this.#merge.fail(peer, ctx);',
    scenario: ["--group", "6", "--minutes", "4", "--clusters", "2", "--exactly", "--faults", "eviction"],
    withinSeeds: 6,
  },
  {
    name: "forgets the removal of a cluster that an absent hub holds",
    file: "hub-core/catalog/registry/records/confirmations.ts",
    find: "return until > 0 && usedSince <= until;",
    replace: "return until > 0 && usedSince === 0;",
    scenario: ["--turnover"],
    withinSeeds: 3,
  },
  {
    name: "numbers its records from the beginning after a restart",
    file: "hub-core/catalog/registry/records/own-log.ts",
    find: "this.#seq = Math.max(0, options.seqCeiling - 1);",
    replace: "this.#seq = 0;",
    scenario: struck("crash,eviction"),
    withinSeeds: 6,
  },
  {
    name: "takes a log for complete past a gap",
    file: "hub-core/catalog/registry/records/origin-log.ts",
    find: "if (seq !== this.#completeUpTo + 1) {",
    replace: "if (seq < this.#completeUpTo + 1) {",
    scenario: struck("loss,partition,reordering"),
    withinSeeds: 6,
  },
  {
    name: "vouches for more of a log than it sends",
    file: "hub-core/protocols/gossip/transmitter.ts",
    find: "return { rumors, upTo: Math.min(last, changes.upTo), next: last, more: true };",
    replace: "return { rumors, upTo: changes.upTo, next: changes.upTo, more: false };",
    scenario: ["--hubs", "6", "--minutes", "1", "--exactly", "--faults", "crash,storage-loss", "--clusters", "60"],
    withinSeeds: 6,
  },
  {
    name: "asks a silent hub again and again within the same instant",
    file: "hub-core/protocols/membership/detector.ts",
    find: "check.nextAt = ctx.now + this.#timeout(target);",
    replace: "check.nextAt = ctx.now;\n    check.attempts = 0;",
    scenario: struck("silent-death"),
    withinSeeds: 2,
  },
  ...CATALOG_MUTANTS,
  ...CONSENSUS_MUTANTS,
  ...STATE_MUTANTS,
  ...FAILOVER_MUTANTS,
  ...LOAD_MUTANTS,
  ...PROGRAM_MUTANTS,
  ...ACTIVE_MUTANTS,
  ...DNS_MUTANTS,
  ...OPERATOR_MUTANTS,
  ...OVERLOAD_MUTANTS,
  {
    name: "ends only the incidents that it has opened itself",
    file: "hub-core/services/incidents/recorder.ts",
    find: "if (draft.before && changingPartOf(report)",
    replace: `if (draft.before && !this.#ledger.own(draft.id)) return false;
      if (draft.before && changingPartOf(report)`,
    scenario: ["--hubs", "7", "--regions", "3", "--clients", "0", "--minutes", "2", "--faults", "all"],
    withinSeeds: 8,
  },
  ...MONTH_MUTANTS,
];
