/** `mpreg chaos`: injects faults into the local planet. */
import type { Command } from "commander";
import { usageError } from "../../../base/errors.ts";
import { control } from "../../../local/control-client.ts";
import { planetToken } from "../../../local/planet-token.ts";
import type { PairChange, PairState } from "../../../local/wan/control.ts";
import type { Consent } from "../../guard.ts";
import { print } from "../../output.ts";
import { percentage } from "../../parse-number.ts";
import { durationMs } from "../../parse-time.ts";
import { mpregLine } from "../../shell.ts";
import { table } from "../../table.ts";
import { jsonOption, localPlanet, regionOf, stateDirOption } from "../../target.ts";
import { guardChange } from "../preview.ts";

interface ChaosOptions extends Consent {
  readonly stateDir: string;
  readonly json?: boolean;
  readonly oneWay?: boolean;
}

export function chaosCommand(chaos: Command): Command {
  const pair = (name: string, description: string): Command =>
    local(chaos.command(name).description(description))
      .argument("<region>", "id of the region")
      .argument("[other]", "the region at the other end (default: all others)")
      .option("--one-way", "only traffic that leaves the first region");
  pair("cut", "Block all traffic between regions.")
    .option("--reset", "reset open connections instead of letting them hang")
    .action((a: string, b: string | undefined, options: ChaosOptions & { reset?: boolean }) =>
      changePair({ a, b, action: { kind: "cut", reset: options.reset ?? false } }, options),
    );
  pair("heal", "Undo cut, slow and loss.").action((a: string, b: string | undefined, options: ChaosOptions) =>
    changePair({ a, b, action: { kind: "heal" } }, options),
  );
  pair("slow", "Add latency between regions.")
    .option("--ms <time>", "the delay to add", "200ms")
    .action((a: string, b: string | undefined, options: ChaosOptions & { ms: string }) =>
      changePair(
        {
          a,
          b,
          action: {
            kind: "slow",
            extra_ms: durationMs(options.ms, "--ms", { namedUnit: "ms", mostMs: 60_000 }),
          },
        },
        options,
      ),
    );
  pair("loss", "Drop a share of the packets between regions.")
    .option("--percent <percent>", "share that is lost", "10")
    .action((a: string, b: string | undefined, options: ChaosOptions & { percent: string }) =>
      changePair({ a, b, action: { kind: "loss", loss: percentage(options.percent, "--percent") / 100 } }, options),
    );
  for (const action of ["kill", "start"] as const) {
    local(chaos.command(action))
      .argument("<region>", "id of the region")
      .description(action === "kill" ? "Kill a region's hubs and clusters." : "Start a region that was killed.")
      .action((region: string, options: ChaosOptions) => changeRegion(region, action, options));
  }
  local(chaos.command("show").description("Show the latency and faults between regions.")).action(show);
  return chaos;
}

function local(command: Command): Command {
  return command.addOption(stateDirOption()).addOption(jsonOption());
}

async function changePair(change: PairChange, options: ChaosOptions): Promise<void> {
  const state = await localPlanet(options.stateDir);
  const a = regionOf(state, change.a).region;
  const b = change.b === undefined ? undefined : regionOf(state, change.b).region;
  if (a === b) throw usageError("name two different regions: faults apply only between regions");
  const body = { ...change, a, b, one_way: options.oneWay ?? false };
  const answer = await control<{ pairs: PairState[] }>(`${state.wan.url}/pairs`, state.control_key, "POST", body);
  print(options.json, answer, () => pairs(answer.pairs));
}

async function show(options: ChaosOptions): Promise<void> {
  const state = await localPlanet(options.stateDir);
  const answer = await control<{ pairs: PairState[] }>(`${state.wan.url}/pairs`, state.control_key, "GET");
  print(options.json, answer, () => pairs(answer.pairs));
}

async function changeRegion(typed: string, action: "kill" | "start", options: ChaosOptions): Promise<void> {
  const state = await localPlanet(options.stateDir);
  const { region, url: edge, state: condition } = regionOf(state, typed);
  if (action === "kill" && condition === "running") {
    const token = await planetToken(options.stateDir, state, "viewer");
    await guardChange({ url: edge, token }, { fail: [region] }, options);
  }
  const began = Date.now();
  const url = `${state.supervisor.url}/regions/${encodeURIComponent(region)}/${action}`;
  const answer = await control<{ pid: number; backend_pid: number }>(url, state.control_key, "POST");
  const ms = Date.now() - began;
  print(options.json, answer, () =>
    action === "kill"
      ? [
          `${region} is dead (runtime ${answer.pid}, clusters ${answer.backend_pid}); this brings it back:`,
          `  ${mpregLine(`chaos start ${region}`, options.stateDir)}`,
        ].join("\n")
      : `${region} is back after ${ms} ms (runtime ${answer.pid}, clusters ${answer.backend_pid})`,
  );
}

function pairs(states: readonly PairState[]): string {
  return table(
    [
      { title: "from", value: (pair) => pair.from },
      { title: "to", value: (pair) => pair.to },
      { title: "rtt ms", value: (pair) => pair.rtt_ms + pair.extra_ms, align: "right" },
      { title: "loss %", value: (pair) => Math.round(pair.loss * 1_000) / 10, align: "right" },
      {
        title: "state",
        value: (pair) => (pair.cut ? "cut" : pair.extra_ms > 0 || pair.loss > 0 ? "impaired" : "open"),
      },
      { title: "connections", value: (pair) => pair.connections, align: "right" },
    ],
    states,
  );
}
