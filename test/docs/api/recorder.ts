/** Sends requests to a running edge, and keeps the last exchange of each operation as its example. */
import { randomBytes } from "node:crypto";
import { request as httpSend, type IncomingMessage } from "node:http";
import { setTimeout as sleep } from "node:timers/promises";
import type { Example, ExampleRequest } from "../../../workers/edge/handlers/reference/examples.ts";
import { type ApiOperation, httpRequest, OPERATIONS, roleOf } from "./operations.ts";

const PATIENCE_MS = 30_000;
const LIST_ENTRIES = 2;
const TEXT_LINES = 8;
/** Examples show bodies of this type in hexadecimal. */
const BINARY = "application/dns-message";

export class Recorder {
  readonly examples: Record<string, Example> = {};
  readonly #url: string;
  readonly #tokens: Readonly<Record<string, string>>;

  constructor(url: string, tokens: Readonly<Record<string, string>>) {
    this.#url = url;
    this.#tokens = tokens;
  }

  /** Returns the complete response body. Retries failures, because earlier changes may still be spreading. */
  async call<T = unknown>(id: string, parameters?: ExampleRequest["parameters"], body?: unknown): Promise<T> {
    const operation = OPERATIONS.find(({ operationId }) => operationId === id);
    if (operation === undefined) throw new Error(`The API has no operation ${id}.`);
    const request = { ...(parameters && { parameters }), body };
    const deadline = Date.now() + PATIENCE_MS;
    for (;;) {
      const response = await this.#send(operation, request);
      const isForHubs = operation.security?.[0]?.peer !== undefined;
      if (isForHubs ? response.status === 401 : response.status < 300) {
        this.examples[id] = { request, response: { ...response, body: shortened(response.body) } };
        return response.body as T;
      }
      if (response.status === 400 || Date.now() > deadline) throw new Error(`${id}: ${JSON.stringify(response)}`);
      await sleep(250);
    }
  }

  // fetch cannot send an Upgrade header.
  async #send(operation: ApiOperation, request: ExampleRequest): Promise<Example["response"]> {
    const { target, headers } = httpRequest(operation, request);
    const role = roleOf(operation);
    const sent = httpSend(this.#url + target, { method: operation.method, headers, agent: false });
    if (role) sent.setHeader("authorization", `Bearer ${this.#tokens[role]}`);
    if (headers.upgrade) {
      sent.setHeader("connection", "upgrade").setHeader("sec-websocket-version", 13);
      sent.setHeader("sec-websocket-key", randomBytes(16).toBase64());
    }
    const payload =
      headers["content-type"] === BINARY ? Buffer.from(`${request.body}`, "hex") : JSON.stringify(request.body);
    const response = await new Promise<IncomingMessage>((resolve, reject) => {
      sent.on("response", resolve).on("upgrade", resolve).on("error", reject).end(payload);
    });
    const status = response.statusCode ?? 0;
    const type = response.headers["content-type"]?.split(";")[0];
    const { socket } = response;
    const body = type && (await bodyOf(response, type));
    socket.destroy();
    return type ? { status, type, body } : { status };
  }
}

async function bodyOf(response: IncomingMessage, type: string): Promise<unknown> {
  let text = "";
  for await (const chunk of response.setEncoding(type === BINARY ? "hex" : "utf8")) {
    text += chunk;
    if (type === "text/event-stream" && /^data:[\s\S]*\n\n$/m.test(text)) break;
  }
  return type.endsWith("json") ? JSON.parse(text) : text.split("\n").slice(0, TEXT_LINES).join("\n");
}

function shortened(value: unknown): unknown {
  if (typeof value !== "object" || value === null) return value;
  if (Array.isArray(value)) return typeof value[0] === "object" ? value.slice(0, LIST_ENTRIES).map(shortened) : value;
  return Object.fromEntries(Object.entries(value).map(([key, each]) => [key, shortened(each)]));
}
