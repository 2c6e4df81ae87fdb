/** `npm run simulate:copies` exits with 1 if a history breaks a promise, and with 2 for bad options. */
import { parseArgs } from "node:util";
import { refuse } from "../bench/bill/rows.ts";
import { runSeeds } from "./seeds.ts";

const USAGE = "Usage: npm run simulate:copies -- [--seed FIRST] [--seeds COUNT] [--jobs PROCESSES]";

const { seed: first, seeds: length, jobs } = readOptions();
const verdicts = await runSeeds(
  Array.from({ length }, (_, index) => first + index),
  jobs,
  ({ seed, setting, minutes, answers, timeline, broken }) => {
    const summary = broken.map(({ rule, kind, count }) => `${rule} (${`${count} ${kind}`.trim()})`).join(", ");
    console.log(`seed ${seed}: ${setting}, ${minutes} minutes, ${answers} answers: ${summary || "clean"}`);
    if (length === 1) console.log(timeline);
    for (const { excerpt } of length === 1 ? broken : broken.slice(0, 1)) console.log(`  ${excerpt}`);
  },
);
const failed = verdicts.filter(({ broken }) => broken.length > 0);
console.log(`${length - failed.length} of ${length} seeds clean`);
const all = failed.flatMap(({ seed, broken }) => broken.map(({ rule, kind }) => ({ seed, name: `${rule} ${kind}` })));
for (const [name, own] of Map.groupBy(all, ({ name }) => name.trim()))
  console.log(`  ${name}: seeds ${own.map(({ seed }) => seed).join(", ")}`);
if (failed[0]) {
  if (length > 1) console.log(`See all violations of a seed with: npm run simulate:copies -- --seed ${failed[0].seed}`);
  process.exitCode = 1;
}

function readOptions(): { seed: number; seeds: number; jobs: number } {
  const option = { type: "string", default: "1" } as const;
  try {
    const { values } = parseArgs({ options: { seed: option, seeds: option, jobs: option } });
    for (const [name, text] of Object.entries(values))
      if (!/^[1-9]\d{0,8}$/.test(text))
        throw new Error(`--${name} takes a positive number of up to nine digits, not ${text}`);
    return { seed: Number(values.seed), seeds: Number(values.seeds), jobs: Number(values.jobs) };
  } catch (error) {
    return refuse(`${(error as Error).message}\n${USAGE}`);
  }
}
