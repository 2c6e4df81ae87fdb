/** Ordinary clients of one service, over connections that they use again. Each activity repeats until the test ends. */
import { createHash, randomBytes } from "node:crypto";
import { Agent, type IncomingMessage, request } from "node:http";
import { setTimeout as sleep } from "node:timers/promises";
import type { Random } from "../../../hub-core/base/random.ts";
import { TICK_MS } from "./cluster.ts";
import type { Ledger } from "./ledger.ts";

const DOWNLOAD_BYTES = 2_000_000;
const UPLOAD_BYTES = 3_000_000;
const SLOW_WRITE_MS = 3_000;
const LONGEST_POLL_MS = 6_000;
const TICKS = 10;
const PAUSE_MS = 50;
/** Longer than an edge tries. */
const PATIENCE_MS = 100_000;

interface Sent {
  readonly method?: string;
  readonly headers?: Readonly<Record<string, string>>;
  readonly body?: Buffer;
  /** The client closes its connection after this time. */
  readonly giveUpAfterMs?: number;
  /** The client closes its connection when it has this much of the answer. */
  readonly stopAfterBytes?: number;
}

export interface Client {
  /** A name that is unique among the clients. */
  readonly name: string;
  /** The address of the service at one edge, without a slash at its end. */
  readonly base: string;
  /** The open-source runtime does not report a client that closes its connection properly while it waits. Proxies can reset it. */
  readonly leaveBy: "close" | "reset";
}

interface Got {
  readonly status: number;
  readonly cluster: string | undefined;
  readonly headers: IncomingMessage["headers"];
  readonly body: Buffer;
}

export interface Counts {
  done: number;
  /** While clusters die, some answers have to break off. */
  brokenOff: number;
  readonly faults: string[];
}

/** An answer that no cluster's death explains. */
class Fault extends Error {}
class GivenUp extends Error {}

export class Clients {
  readonly activities: Readonly<Record<string, Counts>>;
  /** Which cluster answered each quick request, and when. */
  readonly served: { readonly cluster: string; readonly at: number }[] = [];
  readonly #name: string;
  readonly #base: string;
  readonly #leaveBy: Client["leaveBy"];
  readonly #ledger: Ledger;
  readonly #random: Random;
  readonly #agent = new Agent({ keepAlive: true, maxSockets: 64 });
  readonly #loops: Promise<void>[];
  #isOver = false;
  #writes = 0;

  constructor({ name, base, leaveBy }: Client, ledger: Ledger, random: Random) {
    this.#name = name;
    this.#base = base;
    this.#leaveBy = leaveBy;
    this.#ledger = ledger;
    this.#random = random;
    const all: Readonly<Record<string, () => Promise<void>>> = {
      "quick reads": () => this.#quickRead(),
      "HEAD requests": () => this.#head(),
      writes: () => this.#write("POST", false),
      "idempotent writes": () => this.#write("PUT", false),
      "writes given up": () => this.#write(this.#random.float() < 0.5 ? "PUT" : "POST", true),
      uploads: () => this.#upload({}),
      "uploads after 100-continue": () => this.#upload({ expect: "100-continue" }),
      downloads: () => this.#download(),
      "interrupted downloads": () => this.#interruptedDownload(),
      ranges: () => this.#range(),
      "long polls": () => this.#poll(),
      "event streams": () => this.#events(),
      WebSockets: () => this.#webSocket(),
    };
    this.activities = Object.fromEntries(
      Object.keys(all).map((name) => [name, { done: 0, brokenOff: 0, faults: [] } satisfies Counts]),
    );
    this.#loops = Object.entries(all).map(([name, act]) => this.#repeat(this.activities[name] as Counts, act));
  }

  async stop(): Promise<void> {
    this.#isOver = true;
    await Promise.all(this.#loops);
    this.#agent.destroy();
  }

  async #repeat(counts: Counts, act: () => Promise<void>): Promise<void> {
    while (!this.#isOver) {
      try {
        await act();
        counts.done += 1;
      } catch (error) {
        if (error instanceof Fault) counts.faults.push(`${new Date().toISOString()} ${error.message}`);
        else counts.brokenOff += 1;
      }
      await sleep(PAUSE_MS * (0.5 + this.#random.float()));
    }
  }

  async #quickRead(): Promise<void> {
    const { status, cluster, body } = await this.#send("/quick");
    if (status !== 200 || body.toString() !== cluster) throw new Fault(`${status} ${body.toString().slice(0, 200)}`);
    this.served.push({ cluster: body.toString(), at: Date.now() });
  }

  async #head(): Promise<void> {
    const { status, headers, body } = await this.#send("/bytes/12345", { method: "HEAD" });
    if (status !== 200 || headers["content-length"] !== "12345" || body.length > 0)
      throw new Fault(`${status}, length ${headers["content-length"]}, ${body.length} bytes of body`);
  }

  async #write(method: string, isGivenUp: boolean): Promise<void> {
    const id = `${this.#name}-${method}-${isGivenUp ? "given-up" : "kept"}-${++this.#writes}`;
    const workMs = isGivenUp ? SLOW_WRITE_MS : Math.floor(this.#random.float() * 50);
    const giveUp = isGivenUp ? { giveUpAfterMs: 100 + this.#random.float() * 1_000 } : {};
    this.#ledger.begin(id);
    try {
      const body = Buffer.from(`{"id":"${id}"}`);
      const { status } = await this.#send(`/write/${id}?work_ms=${workMs}`, { method, body, ...giveUp });
      this.#ledger.end(id, status === 200 ? "confirmed" : "refused");
      if (status < 500 && status !== 200) throw new Fault(`${method}: ${status}`);
    } catch (error) {
      this.#ledger.end(id, error instanceof GivenUp ? "given up" : "refused");
      if (!(error instanceof GivenUp)) throw error;
    }
  }

  async #upload(headers: Readonly<Record<string, string>>): Promise<void> {
    const body = randomBytes(UPLOAD_BYTES);
    const got = await this.#send("/upload", { method: "PUT", body, headers });
    const digest = createHash("sha256").update(body).digest("hex");
    if (got.status === 200 && got.body.toString() !== digest) throw new Fault("another body arrived than was sent");
    if (got.status !== 200) throw new Error(String(got.status));
  }

  async #download(): Promise<void> {
    const { status, body } = await this.#send(`/bytes/${DOWNLOAD_BYTES}`);
    if (status !== 200 || body.length !== DOWNLOAD_BYTES) throw new Fault(`${status}, ${body.length} bytes`);
  }

  async #interruptedDownload(): Promise<void> {
    const stopAfterBytes = 1 + Math.floor(this.#random.float() * DOWNLOAD_BYTES * 0.9);
    await this.#send(`/bytes/${DOWNLOAD_BYTES}`, { stopAfterBytes }).catch(expectGivenUp);
  }

  async #range(): Promise<void> {
    const from = Math.floor(this.#random.float() * DOWNLOAD_BYTES * 0.9);
    const headers = { range: `bytes=${from}-${from + 9_999}` };
    const { status, body } = await this.#send(`/bytes/${DOWNLOAD_BYTES}`, { headers });
    const expected = "0123456789abcdef"[from % 16];
    if (status !== 206 || body.length !== 10_000 || String.fromCharCode(body[0] ?? 0) !== expected)
      throw new Fault(`${status}, ${body.length} bytes, the first ${body[0]}`);
  }

  async #poll(): Promise<void> {
    const giveUpAfterMs = 1_000 + this.#random.float() * (LONGEST_POLL_MS - 1_000);
    await this.#send("/poll", { giveUpAfterMs }).catch(expectGivenUp);
  }

  async #events(): Promise<void> {
    const started = Date.now();
    await this.#send("/events", { stopAfterBytes: TICKS * "data: 0\n\n".length }).catch(expectGivenUp);
    if (Date.now() - started < (TICKS - 2) * TICK_MS) throw new Error("the stream broke off");
  }

  async #webSocket(): Promise<void> {
    const socket = new WebSocket(`${this.#base.replace(/^http/, "ws")}/socket`);
    let ticks = 0;
    await new Promise<void>((resolve, reject) => {
      socket.addEventListener("message", () => {
        ticks += 1;
        if (ticks === TICKS) resolve();
      });
      socket.addEventListener("error", () => reject(new Error("the socket failed")));
      socket.addEventListener("close", () => reject(new Error("the socket broke off")));
    });
    socket.close();
  }

  #send(path: string, { method = "GET", headers = {}, body, giveUpAfterMs, stopAfterBytes }: Sent = {}): Promise<Got> {
    return new Promise((resolve, reject) => {
      const sent = request(`${this.#base}${path}`, { method, headers, agent: this.#agent, timeout: PATIENCE_MS });
      const giveUp = (): void => {
        reject(new GivenUp());
        if (this.#leaveBy === "reset") sent.socket?.resetAndDestroy();
        sent.destroy();
      };
      const clock = giveUpAfterMs === undefined ? undefined : setTimeout(giveUp, giveUpAfterMs);
      sent.once("close", () => clearTimeout(clock));
      sent.once("timeout", () => sent.destroy(new Fault(`no answer within ${PATIENCE_MS} ms`)));
      sent.on("error", reject);
      sent.once("response", (answer) => {
        const parts: Buffer[] = [];
        let length = 0;
        answer.on("data", (part: Buffer) => {
          parts.push(part);
          length += part.length;
          if (stopAfterBytes !== undefined && length >= stopAfterBytes) giveUp();
        });
        answer.on("error", reject);
        answer.once("end", () => {
          const cluster = answer.headers["x-mpreg-cluster"] as string | undefined;
          resolve({ status: answer.statusCode ?? 0, cluster, headers: answer.headers, body: Buffer.concat(parts) });
        });
      });
      if (headers.expect === undefined) sent.end(body);
      else {
        sent.flushHeaders();
        sent.once("continue", () => sent.end(body));
      }
    });
  }
}

function expectGivenUp(error: unknown): void {
  if (!(error instanceof GivenUp)) throw error;
}
