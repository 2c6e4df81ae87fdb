/**
 * The behaviour of a `HubObject` that hosts no hub. It has the class, placement and limits of a hub, so experiments on
 * it show how the platform treats hubs without disturbing one. It stores nothing except a pending alarm.
 */

import { withDeadline } from "../../lib/deadline.ts";
import { peerKeysOf } from "../../lib/env.ts";
import { privateNetworksOf } from "../../lib/proxy/private-networks.ts";
import { USER_AGENT } from "../../lib/version.ts";
import { type Env, hubObject, readDeployment } from "../deployment/index.ts";
import { bearerToken, closeQuietly, MAX_CALL_DEPTH, PEER_TOKEN_HEADER } from "../links/index.ts";
import { countClockMoves } from "./clock.ts";
import {
  CALLEE,
  CALLER,
  type ChainResult,
  type ChainStep,
  diagnosticRequest,
  diagnosticTokens,
  isDiagnostic,
  SCRATCH_OBJECTS,
} from "./contract.ts";
import { tryNetwork } from "./private-network.ts";

const CHAIN_TIMEOUT_MS = 25_000;
/** How long the hibernation test leaves the object idle. The platform hibernates it after 10 s. */
export const IDLE_MS = 15_000;

export class ScratchObject {
  readonly #ctx: DurableObjectState;
  readonly #env: Env;
  /** A random id that reveals hibernation, because the object is then constructed again. */
  readonly #instance = crypto.randomUUID();
  readonly #awaitingAlarm: (() => Promise<void>)[] = [];

  constructor(ctx: DurableObjectState, env: Env) {
    this.#ctx = ctx;
    this.#env = env;
  }

  async fetch(request: Request): Promise<Response> {
    if (isDiagnostic(request, "chain")) return Response.json(await this.#extendChain(await request.json()));
    if (isDiagnostic(request, "upgrade")) return this.#upgradeWithProof(request);
    if (isDiagnostic(request, "clock")) return Response.json(await countClockMoves());
    if (isDiagnostic(request, "network")) {
      const url = await request.text();
      return Response.json(await tryNetwork(privateNetworksOf(this.#env).of(url), url));
    }
    if (!isDiagnostic(request, "hibernation")) return Response.json({ code: "hub_unknown" }, { status: 404 });
    await this.#ctx.storage.setAlarm(Date.now() + IDLE_MS);
    return this.#upgrade();
  }

  alarm(): void {
    for (const socket of this.#ctx.getWebSockets()) {
      if (socket.readyState !== WebSocket.OPEN) continue;
      socket.send(socket.deserializeAttachment() === this.#instance ? "stayed_awake" : "woke");
      closeQuietly(socket, 1000, "done");
    }
    // Not awaited, because the chain may need the next alarm, which cannot ring before this one returns.
    for (const resume of this.#awaitingAlarm.splice(0)) void resume();
  }

  async #upgradeWithProof({ headers }: Request): Promise<Response> {
    const tokens = diagnosticTokens(CALLEE, readDeployment(this.#env), peerKeysOf(this.#env));
    const verified = await tokens.verify(bearerToken(headers.get("authorization")) ?? "", Date.now());
    if (!verified.ok) return new Response(null, { status: 401 });
    const { token } = await tokens.issue(CALLER, crypto.randomUUID(), Date.now(), verified.claims.jti);
    return this.#upgrade({ [PEER_TOKEN_HEADER]: token });
  }

  #upgrade(headers: HeadersInit = {}): Response {
    const { 0: client, 1: server } = new WebSocketPair();
    this.#ctx.acceptWebSocket(server);
    server.serializeAttachment(this.#instance);
    return new Response(null, { status: 101, webSocket: client, headers });
  }

  /** Makes the next call of the test chain. As in `CallBudget`, a call that would be too deep waits for an alarm. */
  async #extendChain(step: ChainStep): Promise<ChainResult> {
    const fits = step.depth + (step.remote ? 2 : 1) <= MAX_CALL_DEPTH;
    if (!fits && step.alarms === 0) return { invocations: 1, error: null };
    try {
      const rest = await withDeadline(CHAIN_TIMEOUT_MS, (signal) =>
        fits ? this.#callNext(step, signal) : this.#continueFromAlarm(step, signal),
      );
      return { ...rest, invocations: rest.invocations + 1 };
    } catch (error) {
      return { invocations: 1, error: error instanceof Error ? error.message : String(error) };
    }
  }

  #continueFromAlarm(step: ChainStep, signal: AbortSignal): Promise<ChainResult> {
    return new Promise((resolve, reject) => {
      signal.addEventListener("abort", () => reject(new Error("timed out after setting an alarm")));
      this.#awaitingAlarm.push(() => this.#extendChain({ ...step, depth: 1, alarms: step.alarms - 1 }).then(resolve));
      this.#ctx.storage.setAlarm(Date.now()).catch(reject);
    });
  }

  async #callNext({ depth, alarms, remote }: ChainStep, signal: AbortSignal): Promise<ChainResult> {
    const deployment = readDeployment(this.#env);
    if (!remote) {
      const body = JSON.stringify({ depth: depth + 1, alarms, remote } satisfies ChainStep);
      const self = hubObject(this.#env.HUB, deployment.region, SCRATCH_OBJECTS.chain);
      return resultOf(await self.fetch(diagnosticRequest("chain", { method: "POST", body, signal })));
    }
    const tokens = diagnosticTokens(CALLER, deployment, peerKeysOf(this.#env));
    const { token } = await tokens.issue(CALLEE, crypto.randomUUID(), Date.now());
    const query = new URLSearchParams({ to: remote.replyTo, depth: String(depth + 1), alarms: String(alarms) });
    const headers = { authorization: `Bearer ${token}`, "user-agent": USER_AGENT };
    return resultOf(
      await fetch(`${remote.url}/peer/diagnostics/chain?${query}`, { headers, signal, redirect: "manual" }),
    );
  }
}

async function resultOf(response: Response): Promise<ChainResult> {
  if (response.ok) return response.json();
  const [cloudflareCode] = /error code: \d+/.exec(await response.text()) ?? [];
  throw new Error(`status ${response.status}${cloudflareCode ? `, ${cloudflareCode}` : ""}`);
}
