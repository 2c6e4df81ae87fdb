/** The edge's side of the experiments that `mpreg verify` runs. A failed experiment is a result, not an error. */

import { sendThroughTunnel } from "../../../../../addons/tunnels/edge/send.ts";
import {
  CALLEE,
  CALLER,
  type ChainResult,
  type ChainStep,
  diagnosticRequest,
  diagnosticTokens,
  IDLE_MS,
  SCRATCH_OBJECTS,
  tryNetwork,
} from "../../../../../durable-objects/diagnostics/index.ts";
import { closeQuietly, dial } from "../../../../../durable-objects/links/index.ts";
import { tunnelUrl } from "../../../../../hub-core/base/network/endpoint-address.ts";
import { type ClusterId, DEFAULT_NAMESPACE, type HubId } from "../../../../../hub-core/base/types.ts";
import { withDeadline } from "../../../../../lib/deadline.ts";
import { USER_AGENT } from "../../../../../lib/version.ts";
import type { EdgeBindings } from "../../../filters/edge-env.ts";
import type { Hubs } from "../../../hub-client/index.ts";

/** Timeout of the test dial. It is below the 10 s for which another edge waits when it forwards the request. */
const DIAL_TIMEOUT_MS = 7_000;
const LATE_ALARM_MS = 30_000;
/** Several times a stream's first window, so that flow control takes part. */
export const ECHOED_BYTES = 300_000;

export const HIBERNATION_OUTCOMES = ["woke", "stayed_awake", "socket_lost", "no_alarm"] as const;
type HibernationOutcome = (typeof HIBERNATION_OUTCOMES)[number];

/**
 * Returns the code of the data centre in which a hub runs. Null outside Cloudflare, and for a hub that still runs a
 * build without diagnostics.
 */
export async function askDataCentre(hubs: Hubs, hub: HubId): Promise<string | null> {
  const response = await hubs.stub(hub).fetch(diagnosticRequest("location"));
  return response.ok ? response.json() : null;
}

/** Null if the object still runs a build without this experiment. */
export async function askClockMoves(hubs: Hubs): Promise<number | null> {
  const response = await hubs.stub(SCRATCH_OBJECTS.clock).fetch(diagnosticRequest("clock"));
  return response.ok ? response.json() : null;
}

/** Requests `url` through its private network, from this edge and from an object of the hubs' class. */
export async function enterNetwork(
  { hubs, privateNetworks }: Pick<EdgeBindings, "hubs" | "privateNetworks">,
  url: string,
): Promise<{ edge_error: string | null; hub_error: string | null }> {
  const [edge_error, fromObject] = await Promise.all([
    tryNetwork(privateNetworks.of(url), url),
    hubs.stub(SCRATCH_OBJECTS.network).fetch(diagnosticRequest("network", { method: "POST", body: url })),
  ]);
  return { edge_error, hub_error: await fromObject.json() };
}

/** Sends a text through a tunnel whose endpoint echoes it, in the way of a visitor's request. Returns the error, if any. */
export async function echoThroughTunnel(
  { tunnels }: Pick<EdgeBindings, "tunnels">,
  id: ClusterId,
): Promise<string | null> {
  const body = "".padEnd(ECHOED_BYTES, crypto.randomUUID());
  try {
    return await withDeadline(DIAL_TIMEOUT_MS, async (signal) => {
      const response = await sendThroughTunnel(
        tunnels && { env: tunnels, namespace: DEFAULT_NAMESPACE },
        { cluster_id: id, url: tunnelUrl(0) },
        { rest: "", search: "" },
        { method: "POST", headers: new Headers({ "user-agent": USER_AGENT }), body, signal },
        false,
      );
      return (await response.text()) === body ? null : `the response (${response.status}) differs from the request`;
    });
  } catch (error) {
    return (error as Error).message;
  }
}

export function acceptUpgrade(hubs: Hubs, { headers }: Request): Promise<Response> {
  return hubs.stub(SCRATCH_OBJECTS.upgrade).fetch(diagnosticRequest("upgrade", { headers }));
}

/**
 * Tests a WebSocket upgrade to an object behind the edge at `url`, or in this deployment if `url` is null. Returns the
 * error, if any.
 */
export async function tryUpgrade(
  { deployment, hubs, peerKeys }: Pick<EdgeBindings, "deployment" | "hubs" | "peerKeys">,
  url: string | null,
): Promise<string | null> {
  const dialled = await dial({
    peer: CALLEE,
    url: `${url ?? "https://hub"}/peer/diagnostics/upgrade`,
    timeoutMs: DIAL_TIMEOUT_MS,
    tokens: diagnosticTokens(CALLER, deployment, peerKeys),
    through: (request) => {
      request.headers.set("user-agent", USER_AGENT);
      return url === null ? acceptUpgrade(hubs, request) : fetch(request);
    },
    attempt: new AbortController(),
    posts: false,
  });
  if (dialled.kind === "failed") return `${dialled.reason} (${dialled.detail})`;
  if (dialled.kind === "refused") return `the 101 response has no valid proof (${dialled.reason})`;
  if (dialled.kind === "open") closeQuietly(dialled.socket, 1000, "done");
  return null;
}

/** Passes a chain of test calls on to the test object. `step.depth` is the depth of this edge's invocation. */
export async function extendChain(hubs: Hubs, step: ChainStep): Promise<ChainResult> {
  const body = JSON.stringify({ ...step, depth: step.depth + 1 });
  try {
    const response = await hubs.stub(SCRATCH_OBJECTS.chain).fetch(diagnosticRequest("chain", { method: "POST", body }));
    if (!response.ok) return { invocations: 1, error: `status ${response.status}` };
    const rest = await response.json<ChainResult>();
    return { ...rest, invocations: rest.invocations + 1 };
  } catch (error) {
    return { invocations: 1, error: String(error) };
  }
}

/** Holds a silent socket to an object until its alarm rings. The object then reports whether it had been unloaded. */
export async function awaitHibernation(hubs: Hubs): Promise<HibernationOutcome> {
  const request = diagnosticRequest("hibernation", { headers: { upgrade: "websocket" } });
  const { webSocket: socket } = await hubs.stub(SCRATCH_OBJECTS.hibernation).fetch(request);
  if (!socket) return "socket_lost";
  socket.accept();
  const outcome = await withDeadline(
    IDLE_MS + LATE_ALARM_MS,
    (signal) =>
      new Promise<HibernationOutcome>((resolve) => {
        socket.addEventListener("message", ({ data }) => resolve(data === "woke" ? data : "stayed_awake"));
        socket.addEventListener("close", () => resolve("socket_lost"));
        socket.addEventListener("error", () => resolve("socket_lost"));
        signal.addEventListener("abort", () => resolve("no_alarm"));
      }),
  );
  closeQuietly(socket, 1000, "done");
  return outcome;
}
