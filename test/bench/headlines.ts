/**
 * Measures the headline figures by running four other benchmarks, one at a time. Leave the machine idle meanwhile.
 *   npm run bench -- headlines [--write] [--pages FOLDER] [--matrix FILE]… [--quick] [--json]
 *
 *   --write   replaces the measured blocks of README.md and docs/reference/BENCHMARKS.md
 *   --pages   the folder that has these two pages, by default the repository
 *   --matrix  as for route-quality
 *
 * Exits with 1 if a benchmark does, for example after a missed aim. Such figures are written like any others.
 * Exits with 2 and writes nothing if a figure could not be measured.
 */
import { spawnSync } from "node:child_process";
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { join, resolve } from "node:path";
import { parseArgs } from "node:util";
import { messageOf } from "../../infra/base/errors.ts";
import { missingPrograms } from "./comparison/programs.ts";
import { blockOf, PAGES, withBlocks } from "./headlines/pages.ts";
import { headlinesOf, type Run, reportsIn } from "./headlines/rows.ts";
import { DEFAULT_MATRICES } from "./route-quality/matrix.ts";
import { markdownOf, printReport, type Report } from "./table.ts";

const ROOT = resolve(import.meta.dirname, "../..");

try {
  main();
} catch (error) {
  console.error(`headlines: ${messageOf(error)}`);
  process.exitCode = 2;
}

function main(): void {
  const flag = { type: "boolean", default: false } as const;
  const { write, pages, matrix, quick, json } = parseArgs({
    options: {
      ...{ write: flag, quick: flag, json: flag },
      pages: { type: "string", default: ROOT },
      matrix: { type: "string", multiple: true },
    },
  }).values;
  if (write && quick && resolve(pages) === ROOT)
    throw new Error("A quick run is too short for the manual. Leave out --quick, or write to copies with --pages.");
  const updated = (textOf: (block: string) => string): [file: string, text: string][] =>
    Object.entries(write ? PAGES : {}).map(([page, blocks]) => {
      const file = join(pages, page);
      return [file, withBlocks(readFileSync(file, "utf8"), blocks, textOf)];
    });
  // A missing page, block or program should show before the long run.
  updated(() => "");
  const missing = missingPrograms().map(({ message }) => message);
  if (missing.length > 0) throw new Error(missing.join("\n"));

  const matrices = matrix ?? DEFAULT_MATRICES.filter(existsSync).slice(0, quick ? 1 : undefined);
  const short = quick ? ["--quick"] : [];
  const loads = quick ? short : ["--times=2,2,2", "--seconds=12"];
  const run: Run = {
    comparison: measure("comparison", ...short),
    overload: measure("overload", "--on=nodes,etcd", "--kinds=writes", "--clients=open", ...loads),
    routes: measure("route-quality", "--only=agent", ...matrices.map((file) => `--matrix=${file}`), ...short),
    size: measure("scale", "--only=workerd", ...short),
    isQuick: quick,
  };
  printReport(headlinesOf(run), json);
  for (const [file, text] of updated((block) => blockOf(run, block))) {
    writeFileSync(file, text);
    console.error(`Wrote ${file}`);
  }
}

function measure(name: string, ...options: string[]): Report[] {
  console.error(`\n── ${name} ${options.join(" ")} ──`);
  const startedAt = performance.now();
  const program = [join(import.meta.dirname, `${name}.ts`), ...options, "--json"];
  const { status, signal, stdout } = spawnSync(process.execPath, program, {
    stdio: ["ignore", "pipe", "inherit"],
    encoding: "utf8",
  });
  const reports = reportsIn(stdout);
  for (const { title, columns, rows, notes } of reports)
    console.error(["", title, markdownOf(columns, rows), ...notes].join("\n"));
  const ending = `${name} ended with ${signal ?? status} after ${Math.round((performance.now() - startedAt) / 1_000)} s.`;
  // These two judge the product, and exit with 1 after a complete run with a bad result.
  const isVerdict = status === 1 && ["overload", "route-quality"].includes(name) && reports.length > 0;
  if (status !== 0 && !isVerdict) throw new Error(ending);
  console.error(ending);
  if (isVerdict) process.exitCode = 1;
  return reports;
}
