/** Test fixture that runs commands against a scripted edge. */
import { createServer, type IncomingMessage, type Server, type ServerResponse } from "node:http";
import type { AddressInfo } from "node:net";
import { afterEach, beforeEach, vi } from "vitest";
import { CommandError } from "../../base/errors.ts";
import { programFor } from "../program.ts";

export interface Asked {
  readonly method: string;
  readonly url: string;
  readonly headers: IncomingMessage["headers"];
  readonly body: unknown;
  /** The body as it was sent. */
  readonly text: string;
}

export interface TestEdge {
  readonly asked: Asked[];
  /** Returns the status and body to send, or undefined if it writes the response itself. */
  says: (asked: Asked, response: ServerResponse) => readonly [number, unknown] | undefined;
  /** Runs a command and returns its output and error. */
  run(...args: string[]): Promise<{ readonly out: string; readonly error: CommandError | null }>;
}

/** Call once per test file. The fixture is reset before each test. */
export function testEdge(): TestEdge {
  let server: Server;
  const edge: TestEdge = { asked: [], says: () => [200, {}], run: (...args) => run(addressOf(server), args) };
  beforeEach(async () => {
    edge.asked.length = 0;
    server = createServer((request, response) => void answer(edge, request, response));
    await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  });
  afterEach(() => {
    vi.restoreAllMocks();
    process.exitCode = undefined;
    server.closeAllConnections();
    server.close();
  });
  return edge;
}

const addressOf = (server: Server): string => `http://127.0.0.1:${(server.address() as AddressInfo).port}`;

async function answer(edge: TestEdge, request: IncomingMessage, response: ServerResponse): Promise<void> {
  const parts: Buffer[] = [];
  for await (const part of request) parts.push(part as Buffer);
  const text = Buffer.concat(parts).toString();
  const { method = "", url = "", headers } = request;
  const asked = { method, url, headers, body: text === "" ? null : (JSON.parse(text) as unknown), text };
  edge.asked.push(asked);
  const said = edge.says(asked, response);
  if (said) response.writeHead(said[0], { "content-type": "application/json" }).end(JSON.stringify(said[1]));
}

async function run(url: string, args: readonly string[]): Promise<{ out: string; error: CommandError | null }> {
  let out = "";
  vi.spyOn(process.stdout, "write").mockImplementation((text) => {
    out += String(text);
    return true;
  });
  const all = [...args, "--url", url, ...(args.includes("--token") ? [] : ["--token", "t"])];
  try {
    await (await programFor(all)).parseAsync(all, { from: "user" });
    return { out, error: null };
  } catch (error) {
    if (error instanceof CommandError) return { out, error };
    throw error;
  }
}
