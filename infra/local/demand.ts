/** Estimates whether this machine has enough CPU and memory for a planet. */
import { availableParallelism, totalmem } from "node:os";
import type { Federation } from "../../hub-core/base/config/index.ts";
import { profileValues } from "../../hub-core/base/config/resolve-settings.ts";
import { startOrder } from "./start-order.ts";

export interface Machine {
  readonly cores: number;
  readonly memoryMb: number;
}

/**
 * Measured on two cores of a cloud machine, over all processes of a planet, for 20 s after the start. There was no traffic. For 211 hubs only
 * the memory was measured, at the end of the start:
 *
 * | hubs | regions | profile      | cores | resident memory |
 * | ---: | ------: | ------------ | ----: | --------------: |
 * |    3 |       1 | `economy`    |  0.02 |          0.5 GB |
 * |   22 |       1 | `economy`    |  0.06 |          0.7 GB |
 * |   25 |       7 | `responsive` |  0.65 |          2.0 GB |
 * |  211 |      10 | `economy`    |       |          5.1 GB |
 */
const CPU_MS_PER_PROBE = 15;
const BASE_MB = 300;
const REGION_MB = 190;
const HUB_MB = 14;
/**
 * Startup CPU time per pair of hubs, because each hub learns about every other. Starting 22 hubs took 15 s, and 211
 * hubs took 640 s.
 */
const START_CPU_MS_PER_PAIR = 15;

/** Usable fraction of the machine. The rest is headroom for other programs and for peaks. */
const USABLE = 0.75;

export function thisMachine(): Machine {
  // The container's memory limit. Without one, Node returns 0 or a huge number.
  const limit = process.constrainedMemory() || Number.POSITIVE_INFINITY;
  return { cores: availableParallelism(), memoryMb: Math.min(totalmem(), limit) / 1_048_576 };
}

/** The CPU and memory that an idle planet needs. */
export function demandOf({ hubs, regions }: Federation, probeIntervalMs: number): Machine {
  return {
    cores: (hubs.length * CPU_MS_PER_PROBE) / probeIntervalMs,
    memoryMb: BASE_MB + regions.length * REGION_MB + hubs.length * HUB_MB,
  };
}

/** Returns a warning with advice if the machine is too small, otherwise null. */
export function shortageOf(federation: Federation, machine: Machine): string | null {
  const { probeIntervalMs } = federation.settings.membership;
  const needed = demandOf(federation, probeIntervalMs);
  const lacksCores = needed.cores > machine.cores * USABLE;
  if (!lacksCores && needed.memoryMb <= machine.memoryMb * USABLE)
    return startOrder(federation, machine.cores).length > 1 ? slowStart(federation, machine) : null;
  const economy = demandOf(federation, profileValues("economy").membership.probeIntervalMs);
  const isCured = lacksCores && economy.cores <= machine.cores * USABLE;
  return [
    `warning: this planet is too large for this machine. Its ${federation.hubs.length} hubs need about ${textOf(needed)}, and there are ${textOf(machine)}.`,
    "Expect false failure detections, and groups without a leader.",
    isCured ? `With \`profile: economy\` it needs about ${coresOf(economy.cores)}.` : "Start fewer regions or hubs.",
  ].join(" ");
}

function slowStart({ hubs }: Federation, machine: Machine): string {
  const minutes = Math.ceil((hubs.length ** 2 * START_CPU_MS_PER_PAIR) / machine.cores / 60_000);
  return `warning: ${hubs.length} hubs are many for ${textOf(machine)}. Their regions start one after the other, which takes about ${minutes} min, or longer if other programs are busy.`;
}

function textOf({ cores, memoryMb }: Machine): string {
  return `${coresOf(cores)} and ${(memoryMb / 1_024).toFixed(1)} GB of memory`;
}

function coresOf(cores: number): string {
  const rounded = Math.max(0.1, Math.round(cores * 10) / 10);
  return `${rounded} ${rounded === 1 ? "core" : "cores"}`;
}
