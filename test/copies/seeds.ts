import { measured } from "../bench/bill/rows.ts";
import type { SeedVerdict } from "./seed-process.ts";

export function runSeeds(
  seeds: readonly number[],
  jobs = 1,
  show: (verdict: SeedVerdict) => void = () => undefined,
): Promise<SeedVerdict[]> {
  return measured(
    "../copies/seed-process.ts",
    seeds.map((seed) => ({ seed })),
    show,
    jobs,
  );
}
