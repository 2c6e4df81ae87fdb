/**
 * Plays one scenario, as the first process of its own network and process namespaces. When it exits, the kernel ends
 * everything that it has started. It writes to the file descriptor 3 when its programs run.
 * Usage: play.ts JOB-FILE
 */
import { readFileSync, writeFileSync, writeSync } from "node:fs";
import { join } from "node:path";
import type { Answers } from "./exam.ts";
import type { Finding } from "./findings.ts";
import type { Packets } from "./network.ts";
import { SCENARIOS } from "./scenarios.ts";
import { type Job, Stage } from "./stage.ts";
import { openEntrances, Traffic } from "./traffic.ts";

export interface Outcome {
  readonly findings: readonly Finding[];
  /** Only the job without a scenario returns answers, which are those of the map alone. */
  readonly map: Answers;
  readonly packets: Packets;
}

const job = JSON.parse(readFileSync(process.argv[2] ?? "", "utf8")) as Job;
const scenario = SCENARIOS[job.scenario];
const setting = scenario?.setting(job) ?? { topology: "one-region" };
const stage = new Stage(job, setting);
await stage.start();
const entrances = setting.callersRegister ? [] : await openEntrances(stage);
writeSync(3, "started");
const outcome: Outcome = {
  findings: scenario ? await scenario.play(stage, (pace) => new Traffic(stage, entrances, pace)) : [],
  map: scenario ? {} : await stage.ask(),
  packets: await stage.network.packets(),
};
if (outcome.packets.strays > 0)
  throw new Error(`${outcome.packets.strays} packets came from a program to which the benchmark has given no place`);
writeFileSync(join(job.directory, "outcome.json"), JSON.stringify(outcome));
process.exit(0);
