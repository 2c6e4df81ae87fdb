/** `mpreg logs`: the recent log lines of hubs, merged by time. They come through the API, so it does not matter where hubs run. */
import { setTimeout as sleep } from "node:timers/promises";
import { type Command, Option } from "commander";
import { LOG_LEVELS, type LogLevel, type LogLine } from "../../../../hub-core/base/telemetry/log-events.ts";
import { callOk, isTransient, problemIn } from "../../../base/api.ts";
import { CommandError } from "../../../base/errors.ts";
import { namesOf } from "../../catalog.ts";
import { hubsOrAdvice } from "../../hubs-named.ts";
import { printLine, progress } from "../../output.ts";
import { wholeNumber } from "../../parse-number.ts";
import { pastTime } from "../../parse-time.ts";
import { resolveTarget, type TargetOptions, withTarget } from "../../target.ts";

interface LogsOptions extends TargetOptions {
  readonly follow?: boolean;
  readonly level: LogLevel;
  readonly since?: string;
  readonly tail?: string;
}

const POLL_MS = 1_000;
const DEFAULT_TAIL = 100;
/** Hubs in any state are included, because one that is down may come back while its log is followed. */
const ANY_STATE = ["alive", "suspect", "failed", "left"];

export function logsCommand(command: Command): Command {
  return withTarget(command.argument("[name]", "a hub or a region (default: all hubs)"))
    .option("-f, --follow", "keep printing new lines")
    .addOption(new Option("--level <level>", "the lowest level to print").choices(LOG_LEVELS).default("debug"))
    .option("--since <when>", "only lines since a time or a duration ago, such as 10m")
    .option("--tail <n>", `how many earlier lines to print (default: ${DEFAULT_TAIL}, or all with --since)`)
    .action(logs);
}

async function logs(name: string | undefined, options: LogsOptions): Promise<void> {
  const since = options.since === undefined ? "" : pastTime(options.since, "--since", Date.now());
  const usualTail = options.since === undefined ? DEFAULT_TAIL : Infinity;
  const tail = options.tail === undefined ? usualTail : wholeNumber(options.tail, "--tail", { least: 0 });
  const readers = (await hubsOf(name, options)).map((hub) => new LogReader(hub, options));
  const show = (lines: readonly LogLine[]): void => {
    for (const line of lines) if (line.time >= since) printLine(options.json, line, () => lineText(line));
  };
  let isFollowing = options.follow ?? false;
  // The reader of the output, such as `head`, has ended.
  process.stdout.once("error", () => {
    isFollowing = false;
  });

  const earlier = (await Promise.all(readers.map((reader) => reader.next()))).flat();
  if (!isFollowing && readers.every(({ isDown }) => isDown)) throw new CommandError("no log could be read");
  show(earlier.sort((a, b) => a.time.localeCompare(b.time)).slice(Math.max(0, earlier.length - tail)));

  // Each hub has its own loop, so that one that does not answer delays no other.
  const loops = readers.map(async (reader) => {
    while (isFollowing) {
      await sleep(POLL_MS);
      show(await reader.next());
    }
  });
  try {
    await Promise.all(loops);
  } finally {
    isFollowing = false;
  }
}

async function hubsOf(name: string | undefined, options: TargetOptions): Promise<string[]> {
  const target = await resolveTarget(options, "admin");
  if (name === undefined) return namesOf(target, "hub");
  const asked = [target, name, options.stateDir, ANY_STATE] as const;
  const hubs = await hubsOrAdvice("logs", (cluster) => `clusters show ${cluster}`, ...asked);
  return hubs.map(({ hub_id }) => hub_id);
}

class LogReader {
  isDown = false;
  readonly #hub: string;
  readonly #options: LogsOptions;
  #position: string | undefined;

  constructor(hub: string, options: LogsOptions) {
    this.#hub = hub;
    this.#options = options;
  }

  /** The lines since the last call. An outage is reported once, on standard error. */
  async next(): Promise<readonly LogLine[]> {
    const query = { level: this.#options.level, after: this.#position };
    try {
      const target = await resolveTarget(this.#options, "admin");
      const page = await callOk(target, ({ admin }) => admin.logs.$get({ query }), { hub: this.#hub });
      if (page.gap) progress(`${this.#hub}: lines may be missing here, because it restarted or logged very fast`);
      this.#position = page.position;
      this.isDown = false;
      return page.lines;
    } catch (error) {
      // 404: the hub has been forgotten, or its region runs a version without this route.
      if (!isTransient(error) && problemIn(error).status !== 404) throw error;
      if (!this.isDown) progress(`${this.#hub}: ${(error as Error).message}`);
      this.isDown = true;
      return [];
    }
  }
}

function lineText({ time, level, node_id, event, region: _region, hub_tier: _tier, ...fields }: LogLine): string {
  const pairs = Object.entries(fields).map(
    ([name, value]) => `${name}=${/^[^\s"=]+$/.test(String(value)) ? value : JSON.stringify(value)}`,
  );
  return [time, level.toUpperCase().padEnd(5), node_id, event, ...pairs].join(" ");
}
