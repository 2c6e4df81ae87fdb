/** Golden bytes for each protocol version. A changed line breaks compatibility, so a new field needs a new version. */
import { expect, test } from "vitest";
import { clusterRecord, hubRecord } from "../../catalog/registry/records/records.test-helper.ts";
import { type RecordBody, recordBody } from "./catalog.ts";
import { encode } from "./codec.ts";
import { encodeFrames } from "./frame.ts";
import type { Message } from "./messages.ts";
import { COMPACTION_SINCE, NEWEST_VERSION, OLDEST_VERSION } from "./versions.ts";

const leads = [{ group: "us", parent: "p", above: "g", term: 3, since: 9 }];
const coordinates = { latitude: 48.85, longitude: 2.35 };

const RECORDS: readonly RecordBody[] = [
  hubRecord({ protocol: 3, cutOffSince: 7, replica: 8, logs: [{ group: "us", lineage: 5 }], leads }),
  clusterRecord({
    healthCheck: { url: "http://c/health", intervalMs: 2_000, timeoutMs: 500 },
    maintenance: { startsAt: 1, endsAt: 2 },
    metadata: { a: 1 },
    checkRttMs: 1.5,
    directedAt: 6,
    registeredAt: 5,
    deregisterAfterMs: 0,
    downMs: 4,
    checkOptions: {
      method: "POST",
      host: "c",
      headers: [{ name: "a", value: "b" }],
      status: [204],
      bodyContains: "ok",
    },
    checkViews: [{ hubId: "h", region: "us", passes: false, detail: "d" }],
    declaredIn: 9,
    expiringToken: { fingerprint: 3, expiresAt: 8 },
    failingEndpoints: [{ index: 0, reason: "r" }],
  }),
  { kind: "tombstone", clusterId: "c", incarnation: 2, deletedAt: 3, offer: "o" },
  { kind: "hub-state", hubId: "h", incarnation: 2, state: "failed", since: 4 },
  { kind: "links", links: [{ peer: "h", rttMs: 12.5, loss: 0.25, utilisation: 0.5 }], updatedAt: 5 },
  { kind: "latency", from: "IAD", coordinates, to: "c", rttMs: 3.5, observedAt: 6 },
  { kind: "withdrawn", incarnation: 7 },
  {
    kind: "audit",
    number: 1,
    action: "state.put",
    target: "global:k",
    subject: "ada",
    role: "operator",
    tokenId: null,
    requestId: "r",
    at: 2,
    until: 3,
    count: 4,
    unsettled: 0,
  },
];
const COMPACTION: RecordBody = { kind: "compaction", from: 1, upTo: 2, at: 3 };

const HELLO: Message = {
  kind: "hello",
  oldestVersion: 1,
  newestVersion: 3,
  hub: { hubId: "h", tier: "local", region: "us", coordinates, parent: "p", address: "https://h.example" },
  incarnation: 2,
  instance: 3,
};

const hex = (bytes: Uint8Array | undefined): string =>
  [...(bytes ?? [])].map((byte) => byte.toString(16).padStart(2, "0")).join("");

test("WIRE-12: the encoding of a released version is unchanged", async () => {
  const lines: string[] = [];
  for (let version = OLDEST_VERSION; version <= NEWEST_VERSION; version++) {
    const { frames } = encodeFrames([HELLO], { version, maxBytes: 65_536, compression: false });
    lines.push(`${version} hello ${hex(frames[0])}`);
    const records = version < COMPACTION_SINCE ? RECORDS : [...RECORDS, COMPACTION];
    for (const record of records) lines.push(`${version} ${record.kind} ${hex(encode(recordBody, record, version))}`);
  }
  await expect(`${lines.join("\n")}\n`).toMatchFileSnapshot("./layout.txt");
});
