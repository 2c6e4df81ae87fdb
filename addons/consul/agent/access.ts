/** Decides whose token a request to the agent uses. */
import { steadyNow } from "../../../client/steady-clock.ts";
import { isLoopback } from "../../../hub-core/base/config/index.ts";
import { covers, coversName, type Namespaces } from "../../../hub-core/base/namespaces.ts";
import { ConsulError, idSuffixOf } from "../formats/index.ts";
import type { Upstream } from "./upstream.ts";

/** How long a verified token is cached. A revoked token can still change this agent's services for that long. */
const VERIFIED_FOR_MS = 30_000;
const MAX_VERIFIED = 1_000;

interface Grant {
  readonly role: string;
  readonly namespaces: Namespaces;
  readonly clusters?: readonly string[] | null;
  readonly services?: readonly string[] | null;
  readonly verifiedAt: number;
}

/**
 * True for a request from a program on this machine, which may use the agent's own token. Web pages in a local browser
 * are excluded: they send an Origin header or, with DNS rebinding, a foreign Host.
 */
export function isLocalProgram(remoteAddress: string, headers: Headers): boolean {
  const host = (headers.get("host") ?? "").replace(/:\d+$/, "").toLowerCase();
  return /^(::1|(::ffff:)?127\.[\d.]+)$/.test(remoteAddress) && isLoopback(host) && !headers.has("origin");
}

/** Verifies tokens for the endpoints that the agent answers itself. Edges verify those of forwarded requests. */
export class Tokens {
  readonly #upstream: Upstream;
  readonly #grants = new Map<string, Grant>();

  constructor(upstream: Upstream) {
    this.#upstream = upstream;
  }

  /** A remote client needs a token of its own. With authentication off, only this machine is served, as at an edge. */
  async admitRemote(headers: Headers): Promise<void> {
    if (headers.has("authorization") && (await this.#upstream.identity()).authenticates) return;
    throw new ConsulError(
      403,
      "Permission denied: send a token in X-Consul-Token, or call 127.0.0.1 from this machine",
    );
  }

  async require(authorization: string, isWrite: boolean): Promise<void> {
    const { namespace, node } = await this.#upstream.identity();
    const { role, namespaces, clusters, services } = await this.#grantOf(authorization);
    // This agent publishes with its own token, so an agent's token must cover every service of this node.
    const coversNode = coversName(clusters ?? [], `*${idSuffixOf(node, namespace)}`);
    const mayWrite = role === "agent" ? coversNode && (services?.includes("*") ?? true) : role !== "viewer";
    if (covers(namespaces, namespace) && (mayWrite || !isWrite)) return;
    throw new ConsulError(
      403,
      `Permission denied: this needs the role ${isWrite ? "operator" : "viewer"} in the namespace ${namespace}`,
    );
  }

  async #grantOf(authorization: string): Promise<Grant> {
    const known = this.#grants.get(authorization);
    if (known && steadyNow() - known.verifiedAt < VERIFIED_FOR_MS) return known;
    const response = await this.#upstream
      .call("/api/session", { headers: { authorization } })
      .catch((error: unknown) => {
        const isDenied = error instanceof ConsulError && (error.status === 401 || error.status === 403);
        throw isDenied ? new ConsulError(403, "Permission denied: the token is invalid, expired or revoked") : error;
      });
    const grant = { ...((await response.json()) as Grant), verifiedAt: steadyNow() };
    if (this.#grants.size >= MAX_VERIFIED) this.#grants.clear();
    this.#grants.set(authorization, grant);
    return grant;
  }
}
