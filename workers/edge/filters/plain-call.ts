/** A call without Hono's context and without the runtime's `Request`, which cost more than a small operation. */
import type { RequestHead } from "../../../lib/http/request-head.ts";
import type { ApiRequest } from "../hub-client/index.ts";
import type { Call, EdgeBindings } from "./edge-env.ts";

const UTF8 = new TextEncoder();

/** The body of a `Request` is read only when an operation needs it, which is after the permission check. */
type Body = string | Pick<Request, "bytes">;

export class PlainCall implements Call {
  readonly req: ApiRequest;
  readonly env: EdgeBindings;
  readonly responseHeaders: Record<string, string> = {};

  /** `path` is the decoded path of the URL in `head`. */
  constructor(env: EdgeBindings, head: RequestHead, path: string, body: Body = "") {
    this.env = env;
    this.req = new PlainRequest(head, path, body);
  }

  header(name: string, value: string): void {
    this.responseHeaders[name] = value;
  }
}

class PlainRequest implements ApiRequest {
  readonly method: string;
  readonly url: string;
  readonly path: string;
  readonly #headers: RequestHead["headers"];
  readonly #body: Body;
  #bytes: Promise<Uint8Array> | undefined;

  constructor({ method, url, headers }: RequestHead, path: string, body: Body) {
    this.method = method;
    this.url = url;
    this.path = path;
    this.#headers = headers;
    this.#body = body;
  }

  header(name: string): string | undefined;
  header(): Record<string, string>;
  header(name?: string): string | undefined | Record<string, string> {
    if (name !== undefined) return this.#headers.get(name) ?? undefined;
    return Object.fromEntries(this.#headers.names.map((each) => [each, this.header(each) as string]));
  }

  async text(): Promise<string> {
    return typeof this.#body === "string" ? this.#body : new TextDecoder().decode(await this.bytes());
  }

  bytes(): Promise<Uint8Array> {
    this.#bytes ??= typeof this.#body === "string" ? Promise.resolve(UTF8.encode(this.#body)) : this.#body.bytes();
    return this.#bytes;
  }
}
