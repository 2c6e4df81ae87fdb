import { expect, test } from "vitest";
import { continued, handTraceOn } from "./trace-context.ts";

const TRACE = "0af7651916cd43dd8448eb211c80319c";
const PARENT = "b7ad6b7169203331";
const of = (traceparent?: string) => new Headers(traceparent === undefined ? {} : { traceparent });

test.each([
  ["00", "00"],
  ["01", "01"],
  ["ff", "01"],
])("a trace with flags %s goes on under this edge's own parent id, sampled or not as it was", (given, flags) => {
  const trace = continued(of(`00-${TRACE}-${PARENT}-${given}`));
  expect(trace).toMatch(new RegExp(`^00-${TRACE}-[0-9a-f]{16}-${flags}$`));
  expect(trace).not.toContain(PARENT);
});

test("a header of a later version is read as far as this one goes", () => {
  expect(continued(of(`cc-${TRACE}-${PARENT}-01-what-the-future-brings`))).toContain(TRACE);
});

test.each([
  undefined,
  "",
  `00-${TRACE}-${PARENT}`,
  `00-${TRACE}-${PARENT}-01-more`,
  `00-${TRACE.toUpperCase()}-${PARENT}-01`,
  `00-${"0".repeat(32)}-${PARENT}-01`,
  `00-${TRACE}-${"0".repeat(16)}-01`,
  `ff-${TRACE}-${PARENT}-01`,
  `cc-${TRACE}-${PARENT}-01.`,
])("the invalid traceparent %j starts a new unsampled trace", (given) => {
  const trace = continued(of(given));
  expect(trace).toMatch(/^00-[0-9a-f]{32}-[0-9a-f]{16}-00$/);
  expect(trace.toLowerCase()).not.toContain(TRACE);
});

test("the next edge gets the state that belongs to the trace, and none that came with a broken one", () => {
  for (const [given, state] of [
    [`00-${TRACE}-${PARENT}-01`, "vendor=1"],
    ["broken", null],
  ] as const) {
    const headers = new Headers({ traceparent: given, tracestate: "vendor=1" });
    const trace = continued(headers);
    handTraceOn(headers, trace);
    expect([headers.get("traceparent"), headers.get("tracestate")]).toEqual([trace, state]);
  }
});
