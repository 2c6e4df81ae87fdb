/** HTTP/1.1 with keep-alive, and one connection for each concurrent request. */
import { type Dispatcher, Pool } from "undici";

export interface Reply {
  readonly status: number;
  readonly headers: Dispatcher.ResponseData["headers"];
  readonly body: string;
}

export class Http {
  readonly #pool: Pool;
  readonly #headers: Record<string, string>;

  constructor(url: string, headers: Record<string, string> = {}) {
    this.#pool = new Pool(url, { keepAliveTimeout: 2_000 });
    this.#headers = headers;
  }

  /** Uses no streams, because the clients share the cores with the servers. */
  send(method: string, path: string, body: string | null = null): Promise<Reply> {
    return new Promise((resolve, reject) => {
      const reply = { status: 0, headers: {}, body: "" };
      this.#pool.dispatch(
        { method, path, body, headers: this.#headers },
        {
          onRequestStart: () => undefined,
          onResponseStart: (_, status, headers) => Object.assign(reply, { status, headers }),
          onResponseData: (_, chunk) => {
            reply.body += chunk.toString();
          },
          onResponseEnd: () => resolve(reply),
          onResponseError: (_, error) => reject(error),
        },
      );
    });
  }

  async json<Body>(method: string, path: string, body?: unknown): Promise<Body> {
    return parsed(await this.send(method, path, JSON.stringify(body)));
  }

  async stream(method: string, path: string, body?: unknown): Promise<AsyncIterable<Uint8Array>> {
    return (await this.#pool.request({ method, path, body: JSON.stringify(body), headers: this.#headers })).body;
  }

  close(): Promise<void> {
    return this.#pool.destroy();
  }
}

/** Throws unless the request succeeded. */
export function parsed<Body>({ status, body }: Pick<Reply, "status" | "body">): Body {
  if (status >= 300) throw new Error(`status ${status}: ${body}`);
  return JSON.parse(body || "null");
}

export async function* lines(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<string> {
  let rest = "";
  for await (const chunk of chunks) {
    const complete = (rest + Buffer.from(chunk).toString()).split("\n");
    rest = complete.pop() ?? "";
    yield* complete;
  }
}
