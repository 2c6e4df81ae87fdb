/** Finds the flow of a request, without keys and without reading its body. */
import type { FlowPath } from "../../../hub-core/base/load/fair-queue.ts";
import { TOKEN_HEADER } from "../../../lib/http/bearer-token.ts";
import type { Head } from "../http/message-reader.ts";

/** Each of a region's 2,000 clusters may have its own token. */
const MAX_TOKENS = 8_192;

/**
 * A token takes its turns in its namespace once a hub has accepted it. Until then it shares the turns of its client's
 * address, so inventing tokens gains nothing.
 */
export class Callers {
  /** The namespaces that each accepted token names. */
  readonly #accepted = new Map<string, string>();

  flowOf(token: string, address: string, subject: string): FlowPath {
    const namespaces = this.#accepted.get(token);
    return namespaces ? [namespaces, "", token, subject] : ["", address, token, subject];
  }

  /** Only a write proves its token, because open routes ignore tokens. */
  answered(request: Head, response: Head): void {
    const isWrite = request.method === "PUT" || request.method === "POST";
    if (!isWrite || response.status >= 300 || !response.headers.has("x-mpreg-hub")) return;
    const token = tokenOf(request);
    if (token === "" || this.#accepted.has(token)) return;
    if (this.#accepted.size >= MAX_TOKENS) this.#accepted.clear();
    this.#accepted.set(token, namespacesOf(token));
  }
}

export const callers = new Callers();

export function tokenOf({ headers }: Head): string {
  return headers.get(TOKEN_HEADER) ?? headers.get("authorization") ?? headers.get("x-consul-token") ?? "";
}

function namespacesOf(token: string): string {
  try {
    const claims = JSON.parse(Buffer.from(token.split(".")[1] ?? "", "base64url").toString());
    return String(claims.namespaces ?? "") || "*";
  } catch {
    return "*";
  }
}
