/** Measures the memory, messages and CPU time of hubs and an edge, with 0.1, 1 and 10 times the clusters. */
import { execFile } from "node:child_process";
import { mkdtemp, readFile, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";
import { build, type Plugin } from "esbuild";
import type { Report } from "../table.ts";
import type { Size } from "./population.ts";

const FACTORS = [0.1, 1, 10];

/** The limits on records protect an isolate of 128 MiB, which the largest catalog does not fit. */
const raisedLimits: Plugin = {
  name: "raised-limits",
  setup: (bundler) =>
    bundler.onLoad({ filter: /catalog\/registry\/limits\.ts$/ }, async ({ path }) => ({
      contents: (await readFile(path, "utf8")).replace(/const (MAX_RECORDS|MAX_RECORD_BYTES_KEPT) =/g, "$& 10 *"),
      loader: "ts",
    })),
};

export async function measureGrowth({ regions, locals, each }: Size): Promise<Omit<Report, "machine">[]> {
  const directory = await mkdtemp(join(tmpdir(), "mpreg-scale-"));
  const outfile = join(directory, "growth.mjs");
  const rows: (string | number)[][] = [];
  try {
    const entryPoints = [join(import.meta.dirname, "growth-child.ts")];
    await build({ entryPoints, bundle: true, format: "esm", platform: "node", outfile, plugins: [raisedLimits] });
    for (const factor of FACTORS) {
      const abroad = Math.round(each * factor);
      const args = ["--expose-gc", outfile, JSON.stringify({ regions, locals, each, abroad })];
      const { stdout } = await promisify(execFile)(process.execPath, args);
      for (const row of JSON.parse(stdout) as string[][]) rows.push([regions * locals * abroad, ...row]);
    }
  } finally {
    await rm(directory, { recursive: true, force: true });
  }
  const columns = ["clusters", "", "heap, MiB", "frames a second", "KB a second", "CPU ms a second"];
  const notes = ["Only the other regions grow. The heap is Node's, whose pointers are twice as large as workerd's."];
  return [{ title: "Growth with the size of the planet", columns, rows, notes }];
}
