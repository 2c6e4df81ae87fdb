/**
 * Two steps of .github/workflows/trial.yml. `measure.ts NAME` prints each fact about Cloudflare beside our assumption, and
 * `measure.ts NAME --remove` deletes what an interrupted run has left. A fact that differs is no failure, but a run that
 * measures nothing is one.
 */
import { setTimeout as sleep } from "node:timers/promises";
import { parseArgs } from "node:util";
import { skippingClock } from "../stand-in/facts.ts";
import { measureFacts } from "./facts.ts";
import { Probes } from "./probes.ts";

const { values, positionals } = parseArgs({ options: { remove: { type: "boolean" } }, allowPositionals: true });
const [name] = positionals;
if (!name) throw new Error("give the trial's name, such as trial-1");
const { env } = process;
const probes = await Probes.open(name, env);
if (values.remove) await probes.remove();
else {
  const clock = env.STAND_IN_NETWORK ? skippingClock(probes.account.api) : { now: Date.now, pause: sleep };
  console.log(
    env.STAND_IN_NETWORK
      ? "These figures come from the stand-in, and say nothing about Cloudflare."
      : "The first fact takes 15 minutes, and the last up to 12.",
  );
  process.exitCode = 1;
  await measureFacts({ probes, clock, fileUrl: env.TRIAL_FILE_URL ?? "" }, ({ name, verdict, assumed, measured }) => {
    console.log(`${name}: ${verdict}\n  assumed:  ${assumed}\n  measured: ${measured}`);
    if (verdict !== "unknown") process.exitCode = 0;
  });
}
