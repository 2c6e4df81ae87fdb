/** Finds edges through which an agent can keep its cluster in service while its own are down. */
import { Edges } from "../../client/edges.ts";
import type { DurationMs } from "../../hub-core/base/types.ts";
import type { AgentContext } from "./part.ts";

/** One of them may be the agent's own edge under another name. */
const MAX_SPARES = 2;
const ANSWER_WITHIN_MS: DurationMs = 5_000;

/** Only edges that answer count, because attempts at one behind a firewall would delay every reconnection. */
export async function sparesAmong(named: readonly string[], { edges, stop }: AgentContext): Promise<string[]> {
  const needsTls = edges.every((url) => url.startsWith("https:"));
  const others = named.filter((url) => !edges.includes(url) && (!needsTls || url.startsWith("https:")));
  const answers = await Promise.all(others.map((url) => isEdge(url, stop).catch(() => false)));
  return others.filter((_, i) => answers[i]).slice(0, MAX_SPARES);
}

/** It sends no token, because a hub's private address can belong to another program in the agent's network. */
async function isEdge(url: string, signal: AbortSignal): Promise<boolean> {
  const edge = new Edges({ edges: [url], token: null, attempts: 1, timeoutMs: ANSWER_WITHIN_MS });
  const body = (await (await edge.send("/health", { signal })).json()) as { node_id?: string; code?: string };
  return body.node_id !== undefined || body.code === "unauthenticated";
}
