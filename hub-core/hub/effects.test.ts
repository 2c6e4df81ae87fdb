import { expect, test } from "vitest";
import { Metrics } from "../base/telemetry/metrics.ts";
import type { Links } from "../protocols/links/links.ts";
import { StepContext } from "./effects.ts";

test("a step's writes come first and count as one transaction, or none if there are no writes", () => {
  const metrics = new Metrics();
  const step = () => new StepContext({} as Links, metrics, 0);
  const writing = step();
  writing.log("info", "hub_draining");
  for (const key of ["a", "b"]) writing.persist({ table: "record", key, bytes: null });
  expect(writing.finish().map(({ kind }) => kind)).toEqual(["persist", "persist", "log"]);
  step().finish();
  expect(metrics.value("storage_transactions_total")).toBe(1);
});
