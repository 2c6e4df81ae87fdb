/** Logs why a node has not joined its federation, and what to change. */

import type { HubStatus } from "../../../client/answers.ts";
import { isLoopback, type NodeFile } from "../../../hub-core/base/config/index.ts";
import { pause } from "../../../lib/waits.ts";
import type { TopicLog } from "./node-log.ts";

interface Watch {
  readonly node: NodeFile;
  readonly status: () => Promise<HubStatus>;
  /** The outcome of contacting each known address. */
  readonly findings: () => readonly string[];
  readonly log: TopicLog;
  readonly signal: AbortSignal;
}

const CHECK_EVERY_MS = 10_000;
const LISTEN = "Set network.listen_host (--listen-host, MPREG_LISTEN_HOST) to the name of this machine";

/** Runs until the hub has joined. From then on the hub's own log reports lost links. */
export async function adviseUntilJoined({ node, status, findings, log, signal }: Watch): Promise<void> {
  // A single server is a whole federation.
  if (node.mesh && node.hub.parent === null && node.seeds.length === 0) return;
  if (isLocal(node.hub.address) && node.seeds.some(({ url }) => !isLocal(url)))
    log("warn", `this hub advertises ${node.hub.address}, which hubs on other machines cannot reach. ${LISTEN}`);
  let logged: readonly string[] = [];
  while (await pause(CHECK_EVERY_MS, signal)) {
    const current = await status().catch(() => null);
    if (current === null || signal.aborted) continue;
    const advice = [...joinAdvice(node, current, findings()), ...foundingAdvice(current)];
    if (advice.length === 0) return log("info", `linked to ${current.links.map(({ peer }) => peer).join(", ")}`);
    for (const line of advice) if (!logged.includes(line)) log("warn", line);
    logged = advice;
  }
}

/** Returns sentences that explain why the hub has not joined, or none if it has. */
function joinAdvice({ hub }: Pick<NodeFile, "hub">, status: HubStatus, findings: readonly string[]): string[] {
  const { status: verdict, details } = status.checks.membership_protocol;
  // The first detail is the most specific fault, such as a capacity limit or a second global hub.
  const faults = verdict === "healthy" ? [] : details.split("; ", 1);
  const isLinked = status.links.some(({ peer }) => hub.parent === null || !status.children.includes(peer));
  if (isLinked || faults.some((fault) => !fault.startsWith("no link"))) return faults;
  const listen = isLocal(hub.address) ? [`other machines cannot reach ${hub.address}. ${LISTEN}`] : [];
  if (hub.parent === null) {
    const seed = isLocal(hub.address) ? "" : ` --seed ${hub.address}`;
    return [
      `no hub has joined yet. Start regional hubs with --parent-hub ${hub.hubId}${seed} and the same JWT_SECRET_KEY`,
      ...listen,
    ];
  }
  const remedy =
    findings.length === 0
      ? "Its address is not known. Add it as HOST:PORT to network.seeds (--seed, MPREG_SEEDS), or start both with the same --state-dir"
      : "Check that it runs, that network.seeds has its address, and that both have the same JWT_SECRET_KEY and MPREG_PEER_KEY";
  return [
    `no link to the parent hub ${hub.parent}. ${remedy}`,
    ...findings.map((finding) => `so far: ${finding}`),
    ...listen,
  ];
}

function foundingAdvice({ checks }: HubStatus): string[] {
  return checks.consensus_manager.details.split("; ").filter((fault) => fault.includes("not formed"));
}

function isLocal(url: string): boolean {
  return isLoopback(new URL(url).hostname);
}
