/** Opens an outgoing link to a peer, with mutual authentication. */
import type { PeerRefusal } from "../../hub-core/base/telemetry/peer-refusal.ts";
import type { DurationMs, HubId } from "../../hub-core/base/types.ts";
import type { DialFailure, PeerProof } from "../../hub-core/hub/contract.ts";
import { cloudflareRefusal } from "../../lib/http/cloudflare-refusal.ts";
import type { PostedBatch } from "./batch.ts";
import { failureOfError, failureOfStatus } from "./dial-failure.ts";
import { PACED } from "./paced-socket.ts";
import { PEER_TOKEN_HEADER, type PeerTokens, type Verified } from "./peer-token.ts";
import { LINK_HEADER, postedBatchOf, SESSION_HEADER } from "./posted-link.ts";
import { closeQuietly } from "./socket-table.ts";

export type Dialled =
  | { readonly kind: "open"; readonly socket: WebSocket; readonly proof: PeerProof; readonly isPaced: boolean }
  /** A link over HTTP POST instead of a WebSocket, with the first batch that the peer sent. */
  | { readonly kind: "posted"; readonly session: string; readonly firstBatch: PostedBatch; readonly proof: PeerProof }
  | { readonly kind: "failed"; readonly reason: DialFailure; readonly detail: string }
  /** The responder could not prove that it is the expected peer. */
  | { readonly kind: "refused"; readonly reason: PeerRefusal };

/** Sends a request to the peer, over the network or through its Durable Object stub. */
export type Dialler = (request: Request) => Promise<Response>;

export interface DialOptions {
  readonly peer: HubId;
  /** Full URL of the peer's `/peer/{hub_id}`. */
  readonly url: string;
  readonly timeoutMs: DurationMs;
  readonly tokens: PeerTokens;
  readonly through: Dialler;
  /** Aborting this controller cancels the dial. */
  readonly attempt: AbortController;
  /** Try a link over HTTP POST before a WebSocket. With `only`, no WebSocket is opened. */
  readonly posts: boolean | "only";
}

/**
 * Statuses with which a peer refuses links over HTTP POST, because it is old or cannot POST back to us. A gateway or the
 * platform may send them too, so they say nothing about the next attempt.
 */
const ONLY_SOCKETS: ReadonlySet<number> = new Set([404, 405, 426]);

const UNPROVEN: Verified = { ok: false, reason: "unauthenticated" };

/** Opens a link to a peer. A failure is returned as an outcome and never thrown. */
export async function dial(options: DialOptions): Promise<Dialled> {
  // Avoid AbortSignal.timeout, which would later close the established socket.
  const { attempt, timeoutMs } = options;
  const clock = setTimeout(() => attempt.abort(), timeoutMs);
  try {
    const posted = options.posts ? await connectByPosts(options, attempt.signal) : null;
    return posted ?? (await connect(options, attempt.signal));
  } catch (error) {
    const detail = error instanceof Error ? error.message : String(error);
    return { kind: "failed", reason: attempt.signal.aborted ? "timeout" : failureOfError(error), detail };
  } finally {
    clearTimeout(clock);
  }
}

async function connect(options: DialOptions, signal: AbortSignal): Promise<Dialled> {
  const { peer, url, tokens, through } = options;
  const { token, jti } = await tokens.issue(peer, crypto.randomUUID(), Date.now());
  signal.throwIfAborted();
  const headers = { upgrade: "websocket", authorization: `Bearer ${token}`, [LINK_HEADER]: PACED };
  const response = await through(new Request(url, { headers, signal, redirect: "manual" }));
  const socket = response.webSocket;
  if (!socket) return failedWith(response);
  const verified = await proofIn(response, jti, options);
  socket.accept();
  if (!verified.ok) {
    closeQuietly(socket, 1008, "peer not authenticated");
    return { kind: "refused", reason: verified.reason };
  }
  socket.binaryType = "arraybuffer";
  return { kind: "open", socket, proof: verified.claims, isPaced: response.headers.get(LINK_HEADER) === PACED };
}

/** Cloudflare's own errors are a line of text, so the first chunk of the body is enough to name them. */
async function failedWith(response: Response): Promise<Dialled> {
  const reader = response.body?.getReader();
  const first = await reader?.read().catch(() => undefined);
  reader?.cancel().catch(() => undefined);
  const refusal = cloudflareRefusal(response, new TextDecoder().decode(first?.value));
  const detail = `status ${response.status}${refusal ? `, ${refusal}` : ""}`;
  return { kind: "failed", reason: failureOfStatus(response.status), detail };
}

/** Opens a link over HTTP POST. Returns null if the peer accepts only WebSockets. */
async function connectByPosts(options: DialOptions, signal: AbortSignal): Promise<Dialled | null> {
  const { peer, url, tokens, through } = options;
  const { token, jti } = await tokens.issue(peer, crypto.randomUUID(), Date.now());
  signal.throwIfAborted();
  const headers = { authorization: `Bearer ${token}`, [LINK_HEADER]: "open" };
  const response = await through(new Request(url, { method: "POST", headers, signal, redirect: "manual" }));
  const session = response.headers.get(SESSION_HEADER);
  if (!response.ok || session === null) {
    if (options.posts === "only" || !ONLY_SOCKETS.has(response.status)) return failedWith(response);
    await response.body?.cancel();
    return null;
  }
  const verified = await proofIn(response, jti, options);
  if (!verified.ok) {
    await response.body?.cancel();
    return { kind: "refused", reason: verified.reason };
  }
  const firstBatch = postedBatchOf(await response.arrayBuffer(), response.headers);
  if (!firstBatch) return { kind: "failed", reason: "refused", detail: "the response is not a batch of frames" };
  return { kind: "posted", session, firstBatch, proof: verified.claims };
}

/** Verifies that the response's token is from the expected peer and was issued for this dial. */
async function proofIn({ headers }: Response, jti: string, { peer, tokens }: DialOptions): Promise<Verified> {
  const proof = headers.get(PEER_TOKEN_HEADER);
  const verified = proof === null ? UNPROVEN : await tokens.verify(proof, Date.now());
  if (!verified.ok) return verified;
  if (verified.claims.from !== peer) return { ok: false, reason: "wrong_hub" };
  return verified.claims.answers === jti ? verified : { ok: false, reason: "replayed" };
}
