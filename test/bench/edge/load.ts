/** Clients that cost little themselves: each keeps a connection and asks again as soon as it is answered. */
import { connect } from "node:net";

export interface Load {
  readonly requests: number;
  /** Number of responses with a status other than 2xx. */
  readonly refused: number;
  readonly elapsedMs: number;
  readonly latenciesMs: readonly number[];
}

export interface Sent {
  readonly method?: string;
  readonly headers?: Readonly<Record<string, string>>;
  readonly body?: string;
}

function requestBytes({ host, pathname, search }: URL, { method = "GET", headers, body = "" }: Sent): Buffer {
  const all = { host, ...headers, ...(body && { "content-length": Buffer.byteLength(body) }) };
  const lines = Object.entries(all).map(([name, value]) => `${name}: ${value}\r\n`);
  return Buffer.from(`${method} ${pathname}${search} HTTP/1.1\r\n${lines.join("")}\r\n${body}`);
}

export async function load(url: string, clients: number, forMs: number, sent: Sent = {}): Promise<Load> {
  const { hostname, port } = new URL(url);
  const asked = requestBytes(new URL(url), sent);
  const latenciesMs: number[] = [];
  let refused = 0;
  const from = performance.now();
  const client = (): Promise<void> =>
    new Promise((resolve, reject) => {
      const socket = connect({ host: hostname, port: Number(port), noDelay: true });
      let answer = Buffer.alloc(0);
      let sentAt = 0;
      const ask = (): void => {
        sentAt = performance.now();
        socket.write(asked);
      };
      socket.on("connect", ask);
      socket.on("error", reject);
      socket.on("data", (part: Buffer) => {
        answer = answer.length === 0 ? part : Buffer.concat([answer, part]);
        if (!isWhole(answer)) return;
        latenciesMs.push(performance.now() - sentAt);
        // "HTTP/1.1 2…"
        if (answer[9] !== 0x32) refused += 1;
        answer = Buffer.alloc(0);
        if (performance.now() - from < forMs) return ask();
        socket.end();
        resolve();
      });
    });
  await Promise.all(Array.from({ length: clients }, client));
  return { requests: latenciesMs.length, refused, elapsedMs: performance.now() - from, latenciesMs };
}

const END_OF_HEAD = Buffer.from("\r\n\r\n");
const LAST_CHUNK = Buffer.from("0\r\n\r\n");

function isWhole(answer: Buffer): boolean {
  const head = answer.indexOf(END_OF_HEAD);
  if (head < 0) return false;
  const length = /content-length: (\d+)/i.exec(answer.toString("latin1", 0, head))?.[1];
  return length === undefined
    ? answer.subarray(-LAST_CHUNK.length).equals(LAST_CHUNK)
    : answer.length >= head + END_OF_HEAD.length + Number(length);
}
