/** Describes the node's public entrance to its hub, which keeps DNS, and takes the node out of DNS before it stops. */
import { lookup } from "node:dns/promises";
import type { NodeFile } from "../../../hub-core/base/config/index.ts";
import { MAX_ENTRANCE_ADDRESSES } from "../../../hub-core/base/config/proxy-limits.ts";
import { addressOf } from "../../../hub-core/base/network/endpoint-address.ts";
import { isPublicHost } from "../../../hub-core/base/network/public-host.ts";
import type { Clearance } from "../../../hub-core/sites/dns/answers.ts";
import { pause } from "../../../lib/waits.ts";
import type { TopicLog } from "./node-log.ts";

interface EntranceOptions {
  /** Returns null if the hub does not answer. */
  readonly state: (leaving: boolean) => Promise<Clearance | null>;
  readonly stop: AbortSignal;
  /** Ends all waiting. */
  readonly kill: AbortSignal;
  readonly log: TopicLog;
  readonly stepMs?: number;
}

/** The systemd units allow for this. */
const LEAVES_WITHIN_MS = 360_000;
const SILENT_STEPS = 5;
const RESOLVES_EVERY_MS = 60_000;

/** Returns a function that keeps the last addresses while a name does not resolve. */
export function publicAddresses({ sites, hub, mesh }: NodeFile): () => Promise<readonly string[]> {
  const { host } = addressOf(hub.address);
  let known = sites.publicAddresses;
  let nextAt = known.length > 0 ? Infinity : 0;
  return async () => {
    if (performance.now() < nextAt) return known;
    const found = (await lookup(host, { all: true }).catch(() => [])).map(({ address }) => address);
    if (found.length === 0) return known;
    // Other nodes may be linked over a private network. And /etc/hosts often maps a machine's own name to loopback.
    const usable = found.filter((address) => isPublicHost(address) || (mesh && !/^(127\.|::1$|fe80:)/.test(address)));
    known = [...new Set(usable)].sort().slice(0, MAX_ENTRANCE_ADDRESSES);
    nextAt = performance.now() + RESOLVES_EVERY_MS;
    return known;
  };
}

/** Resolves after `stop`, when DNS sends no more visitors here, or when waiting would not help. */
export async function keepEntrance({ state, stop, kill, log, stepMs = 1_000 }: EntranceOptions): Promise<void> {
  let last: Clearance | null = null;
  const ending = AbortSignal.any([stop, kill]);
  do last = (await state(false)) ?? last;
  while (await pause(stepMs, ending));
  const deadline = performance.now() + LEAVES_WITHIN_MS;
  for (let step = 0, silent = 0; !kill.aborted; step++) {
    const answer = await state(true);
    silent = answer ? 0 : silent + 1;
    last = answer ?? last;
    if (last === null || last.clear_in_ms === 0) return;
    const stays =
      answer?.stays ??
      (silent >= SILENT_STEPS ? "its hub does not answer" : null) ??
      (performance.now() > deadline ? `it has waited for ${LEAVES_WITHIN_MS / 1_000} s` : null);
    if (stays !== null) return log("warn", `the node stops although DNS may still name it: ${stays}`);
    if (step === 0) log("info", "the node leaves DNS, and serves until the TTL has passed");
    await pause(stepMs, kill);
  }
}
