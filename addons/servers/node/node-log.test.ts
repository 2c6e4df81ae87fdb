import { afterEach, expect, test, vi } from "vitest";
import type { HubIdentity } from "../../../hub-core/base/types.ts";
import { NodeLog, readableLine } from "./node-log.ts";

const HUB: HubIdentity = {
  hubId: "g",
  tier: "global",
  region: "r",
  coordinates: { latitude: 1, longitude: 2 },
  parent: null,
  address: "",
};

afterEach(() => vi.useRealTimers());

test("the log level applies to messages but not to milestones, and workerd's own lines appear once a minute", () => {
  const lines: string[] = [];
  const log = new NodeLog(HUB, "warn", (line) => lines.push(readableLine(line)));
  vi.setSystemTime(0);
  log.about("discovery")("info", "found a hub");
  log.milestone("ready", "listening", {});
  for (const now of [0, 1_000, 60_000]) {
    vi.setSystemTime(now);
    log.fromRuntime("handshake failed");
  }
  expect(lines).toEqual([
    "1970-01-01T00:00:00.000Z INFO  g ready: listening",
    "1970-01-01T00:00:00.000Z WARN  g runtime: handshake failed",
    "1970-01-01T00:01:00.000Z WARN  g runtime: handshake failed",
  ]);
});

test("a user's text cannot add a field or a line", () => {
  const line = readableLine({ time: "T", level: "info", event: "change_made", node_id: "g", target: "a\nrole=admin" });
  expect(line).toBe('T INFO  g change_made target="a\\nrole=admin"');
});
