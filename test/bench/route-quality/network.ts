/** The network of one scenario. It delays every packet by half of the true round trip between its two parties. */
import { type ChildProcessByStdio, execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { readFileSync, writeFileSync } from "node:fs";
import { connect } from "node:net";
import { join } from "node:path";
import type { Readable, Writable } from "node:stream";
import { addressOf } from "./addresses.ts";
import { LOCAL_MS, type Matrix, msBetween } from "./matrix.ts";

export interface Party {
  /** An index into the matrix. */
  readonly place: number;
  /** The party's own bad link adds this to all of its round trips. */
  readonly extraMs?: number | undefined;
  /** Connections to the party end at a CDN, next to the caller. */
  readonly hasCdn?: boolean;
}

export interface Packets {
  readonly delivered: number;
  /** Delivered more than 2 ms too late, because the machine was busy. */
  readonly late: number;
  /** Dropped, because the sender had no place. */
  readonly strays: number;
}

const DEVICE = "wire";
const PARTIES = 256;

export function compileNetwork(tools: string): void {
  const cc = (source: string, ...flags: string[]): void =>
    void execFileSync("cc", ["-O2", join(import.meta.dirname, source), ...flags], { cwd: tools, stdio: "inherit" });
  cc("wire.c", "-o", "wire");
  cc("source.c", "-shared", "-fPIC", "-o", "source.so");
}

/** The variables with which a process sends its packets as the party `source`. */
export function environmentOf(tools: string, source: number): Record<string, string> {
  return { LD_PRELOAD: join(tools, "source.so"), WIRE_SOURCE: String(source) };
}

export class Network {
  readonly #matrix: Matrix;
  readonly #parties: ReadonlyMap<number, Party>;
  readonly #table: string;
  readonly #wire: ChildProcessByStdio<Writable, Readable, null>;
  readonly #slowed = new Map<string, number>();
  #jitterMs = 0;

  constructor(matrix: Matrix, parties: ReadonlyMap<number, Party>, tools: string, directory: string) {
    // The routes below would otherwise capture a real network's 10.0.0.0/8.
    if (readFileSync("/proc/net/route", "utf8").trim().includes("\n"))
      throw new Error("a scenario must run in an empty network namespace");
    this.#matrix = matrix;
    this.#parties = parties;
    this.#table = join(directory, "paths");
    writeFileSync(this.#table, "");
    this.#write();
    const ip = (line: string): void => void execFileSync("ip", line.split(" "), { stdio: "inherit" });
    ip("link set lo up");
    ip(`tuntap add ${DEVICE} mode tun`);
    // A planet listens only on loopback.
    writeFileSync(`/proc/sys/net/ipv4/conf/${DEVICE}/route_localnet`, "1");
    ip(`link set ${DEVICE} mtu 16000 up`);
    // The large first window keeps TCP's slow start from adding round trips to an answer.
    ip(`route add 10.0.0.0/8 dev ${DEVICE} src 127.0.0.1 initcwnd 64 initrwnd 64`);
    this.#wire = spawn(join(tools, "wire"), [DEVICE, this.#table], { stdio: ["pipe", "pipe", "inherit"] });
  }

  /** The round trip of a request that travels the whole way, without jitter. */
  roundTripMs(source: number, destination: number): number {
    const from = this.#parties.get(source);
    const to = this.#parties.get(destination);
    if (!from || !to) return 0;
    const slowed = this.#slowed.get(pathOf(from.place, to.place)) ?? 0;
    return msBetween(this.#matrix, from.place, to.place) + slowed + (from.extraMs ?? 0);
  }

  /** The part of that round trip which lies behind a CDN, and which the cluster's server must therefore add. */
  behindCdnMs(source: number, destination: number): number {
    if (!this.#parties.get(destination)?.hasCdn) return 0;
    const toCdn = LOCAL_MS + (this.#parties.get(source)?.extraMs ?? 0);
    return Math.max(0, this.roundTripMs(source, destination) - toCdn);
  }

  /** Makes the round trip between two places longer. 0 heals the path. */
  slow(a: number, b: number, byMs: number): void {
    this.#slowed.set(pathOf(a, b), byMs);
    this.#write();
  }

  /** Adds up to `ms` to each packet. All paths get the same, so the best cluster stays the best. */
  jitter(ms: number): void {
    this.#jitterMs = ms;
    this.#write();
  }

  async packets(): Promise<Packets> {
    this.#wire.stdin.write("?");
    const [line] = await once(this.#wire.stdout, "data", { signal: AbortSignal.timeout(10_000) });
    return JSON.parse(String(line)) as Packets;
  }

  /** Throws unless a TCP handshake takes the true round trip. No figure would mean anything otherwise. */
  async verify(source: number, destination: number, port: number): Promise<void> {
    await this.packets();
    const expected = this.roundTripMs(source, destination) - this.behindCdnMs(source, destination);
    let least = Infinity;
    for (let attempt = 0; attempt < 500 && least > expected + 2; attempt++) {
      const began = performance.now();
      const socket = connect(port, addressOf(destination, source));
      await once(socket, "connect", { signal: AbortSignal.timeout(10_000) });
      least = Math.min(least, performance.now() - began);
      socket.destroy();
    }
    if (Math.abs(least - expected) > 2)
      throw new Error(`a handshake took ${least.toFixed(1)} ms, expected ${expected.toFixed(1)} ms`);
  }

  #write(): void {
    const table = new Uint32Array(2 * PARTIES * PARTIES);
    for (const source of this.#parties.keys()) {
      for (const destination of this.#parties.keys()) {
        const ms = this.roundTripMs(source, destination) - this.behindCdnMs(source, destination);
        table.set([Math.max(1, 500 * ms), 1_000 * this.#jitterMs], 2 * (source * PARTIES + destination));
      }
    }
    // The file is mapped into the wire's memory, so it must not be truncated.
    writeFileSync(this.#table, table, { flag: "r+" });
  }
}

const pathOf = (a: number, b: number): string => `${Math.min(a, b)} ${Math.max(a, b)}`;
