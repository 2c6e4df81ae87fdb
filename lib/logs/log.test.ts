import { expect, test } from "vitest";
import { jsonLog, logLevelOf } from "./log.ts";
import { redacted } from "./redacted.ts";
import { LINES_PER_SPAN, SPAN_MS, Throttle } from "./throttle.ts";

const HUB = { node_id: "hub-a", region: "us-east", hub_tier: "local" };

function written() {
  const lines: string[] = [];
  const clock = { now: 0 };
  const sink = { write: (_: string, line: string) => lines.push(line), now: () => clock.now, throttle: new Throttle() };
  return { sink, clock, lines, last: () => JSON.parse(lines.at(-1) ?? "") as Record<string, unknown> };
}

test("lines below the level are not written, and each line is one JSON object with its context", () => {
  const { sink, lines, last } = written();
  const log = jsonLog("warn", HUB, sink);
  log("info", "hub_draining");
  log("error", "hub_crashed", { error: "loud\nerror", count: 3 });
  expect(lines).toHaveLength(1);
  expect(lines[0]).not.toContain("\n");
  expect(last()).toEqual({
    time: "1970-01-01T00:00:00.000Z",
    level: "error",
    event: "hub_crashed",
    ...HUB,
    error: "loud\nerror",
    count: 3,
  });
});

test("a field cannot overwrite a standard field", () => {
  const { sink, last } = written();
  jsonLog("debug", HUB, sink)("info", "hub_draining", { level: "error", node_id: "hub-b" });
  expect(last()).toMatchObject({ level: "info", node_id: "hub-a", field_level: "error", field_node_id: "hub-b" });
});

test("repeated events are throttled, and the next line reports the suppressed count", () => {
  const { sink, clock, lines, last } = written();
  const log = jsonLog("info", HUB, sink);
  for (let i = 0; i < LINES_PER_SPAN + 7; i++) log("warn", "frame_rejected");
  expect(lines).toHaveLength(LINES_PER_SPAN);
  log("info", "hub_draining");
  expect(lines).toHaveLength(LINES_PER_SPAN + 1);
  clock.now = SPAN_MS;
  log("warn", "frame_rejected");
  expect(last()).toMatchObject({ event: "frame_rejected", suppressed: 7 });
});

test.each(["info", "error"] as const)("AUDIT-7: every change is logged, even at the log level %s", (level) => {
  const { sink, lines } = written();
  const log = jsonLog(level, HUB, sink);
  for (let i = 0; i < 2 * LINES_PER_SPAN; i++) log("info", "change_made", { action: "state.put", target: `key-${i}` });
  expect(lines).toHaveLength(2 * LINES_PER_SPAN);
});

test.each([
  ["no token: eyJhbGciOiJIUzI1NiJ9.eyJzdWIiOiJhIn0.c2lnbmF0dXJl!", "no token: [token]!"],
  ['{"authorization":"Bearer abc.def"}', '{"authorization":"Bearer [redacted]"}'],
  ["fetch https://ada:secret@example.com/x failed", "fetch https://[redacted]@example.com/x failed"],
  ["no address at https://example.com/a@b", "no address at https://example.com/a@b"],
])("%s is logged without its secret", (text, logged) => {
  expect(redacted(text)).toBe(logged);
});

test.each(["Basic Support", "Basic Only", "prices/basic monthly", "Bearer Bonds", "ssh://git@host/a", "eyJoe.tar.gz"])(
  "the audit line has the name %s as it is",
  (name) => {
    const { sink, last } = written();
    jsonLog("info", HUB, sink)("info", "change_made", { subject: name, target: name, error: "Basic hush" });
    expect(last()).toMatchObject({ subject: name, target: name, error: "Basic [redacted]" });
  },
);

test.each([
  ["eyJhbGciOiJIUzI1NiJ9.eyJzdWIiOiJhIn0.c2ln", "[token]"],
  ["https://ada:secret@example.com", "https://[redacted]@example.com"],
  [`Basic ${btoa("ada:secret")}`, "Basic [redacted]"],
  ["Bearer 12|AbCdEf0123456789", "Bearer [redacted]"],
  ["Bearer AAAA%2F0123456789abcdefABC", "Bearer [redacted]"],
  ["Bearer s3cr3t-t0ken", "Bearer [redacted]"],
  ["Basic asO2cmc6c2VjcmV0", "Basic [redacted]"],
  [`Basic ${btoa("a:b")}`, "Basic [redacted]"],
  ["redis://hunter2@db", "redis://[redacted]@db"],
  ["Bearer 0123456789abcdef", "Bearer [redacted]"],
])("the credential %s is hidden even within a key", (credential, logged) => {
  const { sink, last } = written();
  jsonLog("info", HUB, sink)("info", "change_made", { target: `sessions/${credential}` });
  expect(last().target).toBe(`sessions/${logged}`);
});

test("the deployment's variable wins over the federation file, unless it is no level", () => {
  expect(logLevelOf("debug", "warn")).toBe("debug");
  expect(logLevelOf(" ERROR", "warn")).toBe("error");
  expect(logLevelOf("loud", "warn")).toBe("warn");
  expect(logLevelOf(undefined)).toBe("info");
});
