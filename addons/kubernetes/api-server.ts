/** `GET` requests to the Kubernetes API server. */
import type { IncomingMessage } from "node:http";
import { json } from "node:stream/consumers";
import { USER_AGENT } from "../../client/user-agent.ts";
import { requestTo } from "../../infra/agent/outgoing-request.ts";
import type { CredentialSource } from "./credentials.ts";

/**
 * Idle timeout of a connection. It is longer than a watch request lasts, so it fires only if the connection is lost.
 */
const SILENCE_MS = 75_000;

/** The body of an error response, or the object of an `ERROR` event. */
export interface Status {
  readonly code: number;
  readonly message: string;
}

export class ApiError extends Error {
  readonly status: number;

  constructor({ code, message }: Status) {
    super(`${code} from the API server: ${message}`);
    this.status = code;
  }
}

export class ApiServer {
  readonly #credentials: CredentialSource;
  readonly #stop: AbortSignal;

  constructor(credentials: CredentialSource, stop: AbortSignal) {
    this.#credentials = credentials;
    this.#stop = stop;
  }

  async get<T>(path: string): Promise<T> {
    return (await json(await this.#open(path))) as T;
  }

  /** The events of a watch, which arrive as one JSON object in each line. */
  async *stream<T>(path: string): AsyncGenerator<T> {
    let partial = "";
    for await (const chunk of (await this.#open(path)).setEncoding("utf8")) {
      const lines = `${partial}${chunk}`.split("\n");
      partial = lines.pop() ?? "";
      for (const line of lines) yield JSON.parse(line) as T;
    }
  }

  async #open(path: string): Promise<IncomingMessage> {
    const { server, token, tls, proxy } = await this.#credentials();
    const headers = {
      "user-agent": USER_AGENT,
      accept: "application/json",
      ...(token && { authorization: `Bearer ${token}` }),
    };
    const options = { ...tls, headers, signal: this.#stop, timeout: SILENCE_MS };
    const response = await new Promise<IncomingMessage>((resolve, reject) => {
      const request = requestTo(`${server}${path}`, options, proxy).once("response", resolve).end();
      request.on("error", reject).on("timeout", () => request.destroy(new Error(`no answer from ${server}`)));
    });
    if (response.statusCode === 200) return response;
    const status = (await json(response).catch(() => null)) as Status | null;
    throw new ApiError({ code: response.statusCode ?? 0, message: status?.message ?? String(response.statusMessage) });
  }
}
