/** Takes one set of processes through one order after the other. */
import { type ChildProcess, spawnSync } from "node:child_process";
import { once } from "node:events";
import { until } from "../../planet/local-planet.ts";
import type { Ending, Order } from "./orders.ts";
import type { System } from "./systems.ts";

export interface Outcome {
  /** The time until each running node has accepted a write, from the last start. Null if one did not. */
  readonly ms: { readonly sinceSpawn: number; readonly sinceUp: number } | null;
  /** True if a write was lost, or a token did not rise. */
  readonly isUnsafe: boolean;
}

export const GIVES_UP_AFTER_MS = 15_000;
const SET_UP_WITHIN_MS = 90_000;

export class Lab {
  readonly #system: System;
  readonly #nodes: readonly number[];
  readonly #running = new Map<number, ChildProcess>();

  constructor(system: System, size: number) {
    this.#system = system;
    this.#nodes = Array.from({ length: size }, (_, node) => node);
  }

  async try({ leader, down, up }: Order): Promise<Outcome> {
    const system = this.#system;
    await Promise.all(this.#nodes.filter((node) => !this.#running.has(node)).map((node) => this.#start(node)));
    const elected = await retried(() => this.#elect(leader));
    // The leader takes the role of node 1.
    const nodeOf = (role: number): number => (role === leader ? elected : role === elected ? leader : role);
    let key = "";
    let token = 0;
    for (const { node, by } of down) {
      // The nodes that are already down miss this write.
      if (this.#running.size > this.#nodes.length / 2) {
        key = crypto.randomUUID();
        token = await retried(() => system.put(nodeOf(node), key));
      }
      await this.#end(nodeOf(node), by);
    }
    let spawnedAt = 0;
    for (const { node, isRebooted } of up) {
      if (isRebooted) system.reboot(nodeOf(node));
      spawnedAt = performance.now();
      await this.#start(nodeOf(node));
    }
    const upAt = performance.now();
    const back = [...this.#running.keys()];
    const writes = back.map((node) => retried(() => system.put(node, crypto.randomUUID()), GIVES_UP_AFTER_MS));
    const tokens = await Promise.all(writes).catch(() => null);
    if (!tokens) return { ms: null, isUnsafe: false };
    const ms = { sinceSpawn: performance.now() - spawnedAt, sinceUp: performance.now() - upAt };
    const kept = await Promise.all(back.map((node) => retried(() => system.has(node, key))));
    return { ms, isUnsafe: kept.includes(false) || !tokens.every((each) => each > token) };
  }

  async close(): Promise<void> {
    for (const node of this.#running.keys()) await this.#end(node, "kill");
  }

  /** Throws until all nodes follow a leader of the wanted kind. */
  async #elect(wanted: Order["leader"]): Promise<number> {
    const [leader = -1, ...others] = new Set(await Promise.all(this.#nodes.map((node) => this.#system.leaderAt(node))));
    if (leader < 0 || others.length > 0) throw new Error("the nodes do not all vote under one leader");
    if (Math.sign(leader) === wanted) return leader;
    await this.#system.handOver(leader);
    throw new Error(`node ${leader} still leads`);
  }

  async #start(node: number): Promise<void> {
    this.#running.set(node, this.#system.start(node));
    await retried(() => this.#system.ping(node));
  }

  async #end(node: number, by: Ending): Promise<void> {
    const child = this.#running.get(node);
    this.#running.delete(node);
    if (!child?.pid || child.exitCode !== null || child.signalCode !== null) return;
    if (by === "stop") child.kill("SIGTERM");
    else spawnSync("kill", ["-KILL", ...withDescendants(String(child.pid))]);
    await once(child, "exit");
  }
}

/** A power cut leaves no process of a node the time to say goodbye. */
function withDescendants(pid: string): string[] {
  const children = spawnSync("pgrep", ["-P", pid], { encoding: "utf8" }).stdout.match(/\d+/g) ?? [];
  return [pid, ...children.flatMap(withDescendants)];
}

async function retried<T>(attempt: () => Promise<T>, withinMs = SET_UP_WITHIN_MS): Promise<T> {
  return (await until("a call succeeds", withinMs, async () => ({ result: await attempt() }))).result;
}
