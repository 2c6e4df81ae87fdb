import { expect, test } from "vitest";
import { LEAST_MESSAGE_BYTES } from "../../../base/config/hub-config.ts";
import { contextAt } from "../../../base/machine/context.test-helper.ts";
import type { Outbox } from "../../../base/machine/outbox.ts";
import { Metrics } from "../../../base/telemetry/metrics.ts";
import type { HubIdentity } from "../../../base/types.ts";
import { encodeFrames } from "../../../base/wire/frame.ts";
import type { Message } from "../../../base/wire/messages.ts";
import { NEWEST_VERSION } from "../../../base/wire/versions.ts";
import { HubDirectory } from "../merged/hub-directory.ts";
import { clusterRecord } from "../records/records.test-helper.ts";
import { Assignments } from "./assignments.ts";

const hub = (letter: string): HubIdentity => ({
  hubId: letter.repeat(128),
  tier: "local",
  region: "r",
  coordinates: { latitude: 0, longitude: 0 },
  parent: "p",
  address: "https://hub.example",
});

test("REG-47: clusters of maximum size fit the smallest allowed message size", () => {
  const self = hub("a");
  const directory = new HubDirectory(self, 1, () => {});
  directory.setMember(hub("b"), 1, "alive", 0);
  const sent: Message[] = [];
  const out = { send: (_: string, message: Message) => sent.push(message) > 0 } as unknown as Outbox;
  const records = [9_000, 18_000, 14_000, 24_000, 100, 100].map((bytes, i) =>
    clusterRecord({
      clusterId: `${i}`.padStart(128, "c"),
      endpoints: Array.from({ length: 12 }, () => ({ url: "u".repeat(bytes / 12), weight: 1 })),
    }),
  );
  new Assignments(self, directory, new Metrics()).offer("adoption", hub("b").hubId, records, contextAt(0, out));
  const options = { version: NEWEST_VERSION, maxBytes: LEAST_MESSAGE_BYTES, compression: false };
  expect(encodeFrames(sent, options)).toMatchObject({ oversized: [], parted: [] });
  expect(sent.flatMap((message) => (message.kind === "assign" ? message.clusters.length : []))).toEqual([2, 1, 3]);
});
