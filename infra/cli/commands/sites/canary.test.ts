import { expect, test } from "vitest";
import { testEdge } from "../edge.test-helper.ts";
import { runGuarded } from "../guarded.test-helper.ts";
import { parseSteps } from "./canary.ts";

const edge = testEdge();

test.each(["0.5,25,100", "0.5, 25, 100", "0.5% 25% 100%", "0,5; 25 %; 100 %", " .5,25,100,"])(
  "steps can be written as %s",
  (text) => {
    expect(parseSteps(text)).toEqual([0.5, 25, 100]);
  },
);

test("steps that are no numbers are refused with an example", () => {
  expect(() => parseSteps("5-25-100")).toThrow("as in 5,25,50,100");
});

test.each([
  ["no_clients", true, 0],
  ["unmatched", false, 1],
  ["last_resort", false, 0],
  [undefined, false, 0],
])("a stop with the effect %s reports no clients: %s, and exits with %i", async (stop_effect, isClaimed, code) => {
  const counts = { requests: 0, failed: 0, slow: 0 };
  const run = { namespace: "default", service: "web", version: "^2", steps: [], every_ms: 1_000, summary: "" };
  edge.says = () => [200, { ...run, state: "stopped", compared: { old: counts, new: counts }, stop_effect }];
  const { out } = await edge.run("canary", "stop", "web");
  // The claim holds only once every edge knows of the stop.
  expect(edge.asked.at(-1)?.url.startsWith("/api/traffic/use")).toBe(isClaimed);
  expect([out.includes("no clients"), process.exitCode ?? 0]).toEqual([isClaimed, code]);
});

test.each([
  ["stopped", "2.1.0", "passing", "a would get clients of web with version 2.1.0, which a canary has stopped"],
  ["stopped", "1.5.0", "passing", "a would get clients of web with version 1.5.0, which a canary has stopped"],
  ["promoted", "1.0.0", "passing", "a would get clients of web with version 1.0.0, instead of the promoted ^2"],
  ["stopped", "1.0.0", "passing", ""],
  ["stopped", "2.1.0", "draining", ""],
  ["promoted", "2.1.0", "passing", ""],
])("canary clear is guarded if a withheld version would get clients: %s, %s, %s", async (run, version, state, loss) => {
  const canaries = [{ state: run, version: "^2", barred_versions: ["1.5.0"] }];
  const clusters = [{ cluster_id: "a", state, services: [{ name: "web", version }] }];
  edge.says = () => [200, { canaries, clusters, namespace: "default", summary: "" }];
  const { hasWritten, messages } = await runGuarded(edge, "canary", "clear", "web");
  expect([hasWritten, messages.split("\n")[0]]).toEqual([loss === "", loss && `warning: ${loss}`]);
});
