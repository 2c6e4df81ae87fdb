/**
 * Detects a cloned peer: a hello carries a new instance id while the linked instance was active too recently to have
 * restarted.
 */
import type { Context } from "../../base/machine/outbox.ts";
import type { Greeted } from "../../base/wire/link-messages.ts";
import type { Shared } from "./shared.ts";

export function detectPeerClone(
  { links, roster, options }: Shared,
  { hub: { hubId }, incarnation, instance }: Greeted,
  ctx: Context,
): void {
  const link = links.get(hubId);
  const lively =
    ctx.now - (roster.get(hubId)?.lastHeardAt ?? Number.NEGATIVE_INFINITY) < options.config.probeIntervalMs;
  if (!link || link.instance === instance || !lively) return;
  options.metrics.count("membership_clones_total", 1, { group: options.group });
  ctx.log("warn", "peer_clone_detected", { group: options.group, hub_id: hubId, incarnation });
}
