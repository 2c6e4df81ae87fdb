import { execFile } from "node:child_process";
import { join } from "node:path";
import { promisify } from "node:util";
import { expect, test } from "vitest";
import { DEFAULT_TOPOLOGY } from "../../../base/layout.ts";

const run = promisify(execFile);
const COMMAND = join(import.meta.dirname, "../../../bin/mpreg.js");

/** The heading of the table of regions, as another command reads it. */
async function heading(columns: string | undefined): Promise<string | undefined> {
  const { COLUMNS: _, ...env } = process.env;
  const wide = columns === undefined ? env : { ...env, COLUMNS: columns };
  const { stdout } = await run(process.execPath, [COMMAND, "plan", DEFAULT_TOPOLOGY], { env: wide });
  return stdout.split("\n").find((line) => line.startsWith("REGION"));
}

test("in a pipe a table is whole, unless COLUMNS says how wide it may be; the jurisdiction is never left out", async () => {
  expect(await heading(undefined)).toMatch(/NEAR +JURISDICTION +SCRIPT +EDGE$/);
  expect(await heading("60")).toMatch(/NEAR +JURISDICTION +EDGE$/);
});

test("plan warns about missing location hints, and validate-config does not", async () => {
  const file = join(import.meta.dirname, "../../../topologies/testing.yaml");
  const output = async (command: string) => (await run(process.execPath, [COMMAND, command, file, "--json"])).stdout;
  expect(JSON.parse(await output("plan")).warnings).toContainEqual(expect.stringContaining("wnam for us-west"));
  expect(await output("validate-config")).not.toContain("location_hint");
});

test("plan takes the cached reads of a Worker, and refuses their details without a rate", async () => {
  const flags = [
    COMMAND,
    "plan",
    DEFAULT_TOPOLOGY,
    ..."--cached-keys 3 --max-age 900ms --worker-isolates 10".split(" "),
  ];
  const { stdout } = await run(process.execPath, [...flags, "--cached-rps", "100", "--binding", "--json"]);
  expect(JSON.parse(stdout)).toMatchObject({ binding: true, cached_reads: { misses_per_second: 30 } });
  await expect(run(process.execPath, flags)).rejects.toThrow("need --cached-rps");
});
