/**
 * The old layouts of the records of features. A feature imports this folder, so these layouts cannot build on today's.
 * They only find the place of each missing field, and today's decoder checks the result.
 */
import { bool, type Codec, list, nullable, since, struct, text, uint, variant } from "../base/wire/codec.ts";

/** No record has a longer text or list. */
const MOST = 65_536;
const anyText = text(MOST);
const listOf = <T>(codec: Codec<T>): Codec<readonly T[]> => list(codec, MOST);
const enumeration: Codec<number> = { write: (w, value) => w.u8(value), read: (r) => r.u8() };
const double: Codec<Uint8Array> = { write: (w, value) => w.raw(value), read: (r) => r.raw(8) };
/** The fields after the last missing one. */
const rest: Codec<Uint8Array> = { write: (w, value) => w.raw(value), read: (r) => r.raw(r.remaining) };

const fault = struct({
  kind: enumeration,
  name: anyText,
  namespace: nullable(anyText),
  region: nullable(anyText),
  clusterId: nullable(anyText),
  services: listOf(anyText),
  since: uint,
  end: nullable(struct({ at: uint, outcome: enumeration })),
  seen: listOf(struct({ hubId: anyText, region: anyText, detail: anyText })),
  hasVanished: since(17, bool, false),
});

const priorChange = struct({
  at: uint,
  action: anyText,
  target: anyText,
  summary: anyText,
  by: anyText,
  namespace: nullable(anyText),
});

const keptDecision = struct({
  decisionId: anyText,
  namespace: anyText,
  service: anyText,
  question: anyText,
  chosen: nullable(anyText),
});

const report = struct({
  revision: uint,
  beganAt: uint,
  endedAt: nullable(uint),
  faults: listOf(fault),
  unlisted: uint,
  services: listOf(struct({ namespace: anyText, name: anyText, remaining: listOf(anyText) })),
  changes: listOf(priorChange),
  kept: nullable(
    struct({ at: uint, hubId: anyText, protocol: uint, sections: listOf(anyText), decisions: listOf(keptDecision) }),
  ),
  onOwnServers: since(11, bool, false),
});

const incident = variant(14, { slot: uint, incidentId: anyText, report: nullable(report), rest });

const errorAlarm = struct({
  namespace: anyText,
  service: anyText,
  clusterId: nullable(anyText),
  since: uint,
  requests: uint,
  failed: uint,
});

/** The lists `answering`, `outside` and `machine`, each with the length 0. */
const THREE_EMPTY_LISTS = Uint8Array.of(0, 0, 0);

const alarms = variant(15, {
  errors: listOf(errorAlarm),
  quorums: listOf(struct({ group: anyText, term: uint, have: uint, need: uint, missing: listOf(anyText) })),
  rest: since(11, rest, THREE_EMPTY_LISTS),
});

const counts = struct({ requests: uint, failed: uint, slow: uint });

const run = struct({
  namespace: anyText,
  service: anyText,
  number: uint,
  id: anyText,
  version: anyText,
  barred: listOf(anyText),
  steps: listOf(double),
  everyMs: uint,
  minRequests: uint,
  slowMs: nullable(uint),
  startedAt: uint,
  state: enumeration,
  step: uint,
  changedAt: uint,
  cause: nullable(enumeration),
  result: nullable(struct({ old: counts, new: counts })),
  replaced: since(11, listOf(anyText), []),
});

const canary = variant(21, { slot: uint, run, rest });

export const OLD_FEATURE_KINDS = { incident, alarms, canary } as const;
