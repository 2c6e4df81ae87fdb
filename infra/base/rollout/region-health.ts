/** Waits until all hubs of a region respond, run the expected build and are synced. Draining hubs count as healthy. */

import { setTimeout as sleep } from "node:timers/promises";
import type { Health as HubHealth } from "../../../client/answers.ts";
import { fetchAsMpreg } from "../../../client/user-agent.ts";
import { parseJson } from "../../../hub-core/base/json/parse-json.ts";
import { cloudflareRefusal } from "../../../lib/http/cloudflare-refusal.ts";
import { messageOf } from "../errors.ts";
import type { Access } from "./hub-duties.ts";

export interface RegionAddress {
  readonly id: string;
  /** Base URL of its edge. */
  readonly url: string;
  readonly hubs: readonly string[];
  /** Needed if the configuration requires authentication for `/health`. */
  readonly token?: Access["token"] | undefined;
}

export interface ExpectedHealth {
  /** The expected build id in `GET /health`. Null accepts any build. */
  readonly build: string | null;
  /**
   * `up` only requires a response, as in a first deployment. `synced` also requires the records of all hubs. `healthy`
   * requires the catalog and a quorum, but accepts missing records, so that an update is possible while a region is down.
   */
  readonly least: "healthy" | "synced" | "up";
}

export interface Patience {
  readonly withinMs: number;
  /** Called when the number of healthy hubs changes. */
  readonly progress?: (well: number, hubs: number) => void;
  /** Returns a reason to give up early, or null to keep waiting. */
  readonly hopeless?: () => string | null;
  readonly signal?: AbortSignal;
}

export class RegionUnhealthy extends Error {
  readonly region: string;
  /** The problem of each unhealthy hub, by hub id. */
  readonly reasons: ReadonlyMap<string, string>;

  constructor(region: string, reasons: ReadonlyMap<string, string>, head: string) {
    super([head, ...[...reasons].map(([hub, reason]) => `  ${hub}: ${reason}`)].join("\n"));
    this.region = region;
    this.reasons = reasons;
  }
}

const CALL_TIMEOUT_MS = 5_000;
const PAUSE_MS = 200;

/** On timeout, throws an error that lists each hub's problem. */
export async function awaitRegion(region: RegionAddress, wanted: ExpectedHealth, patience: Patience): Promise<void> {
  const { withinMs, progress, hopeless, signal } = patience;
  const deadline = Date.now() + withinMs;
  let told = -1;
  for (;;) {
    const reasons = await troubles(region, wanted);
    const well = region.hubs.length - reasons.size;
    if (well !== told) progress?.(well, region.hubs.length);
    told = well;
    if (reasons.size === 0) return;
    const verdict = hopeless?.() ?? null;
    if (verdict !== null) throw new RegionUnhealthy(region.id, reasons, verdict);
    if (Date.now() > deadline) {
      const head = `${reasons.size} of ${region.hubs.length} hubs of ${region.id} are not healthy after ${Math.round(withinMs / 1_000)} s:`;
      throw new RegionUnhealthy(region.id, reasons, head);
    }
    await sleep(PAUSE_MS, undefined, signal && { signal });
  }
}

/** The problem of each unhealthy hub. Empty if all are healthy. */
export async function troubles(
  { url, hubs, token }: RegionAddress,
  wanted: ExpectedHealth,
): Promise<Map<string, string>> {
  const found = await Promise.all(hubs.map(async (hub) => [hub, await troubleOf(url, hub, wanted, token)] as const));
  return new Map(found.filter((entry): entry is readonly [string, string] => entry[1] !== null));
}

/** Each hub's build, version and drain state, or null for a hub that does not respond. */
export async function buildsOf({ url, hubs, token }: RegionAddress): Promise<Map<string, Running | null>> {
  const found = await Promise.all(
    hubs.map(async (hub) => {
      const health = await healthOf(url, hub, token).catch(() => null);
      const running =
        health?.node_id === hub
          ? { build: health.build ?? null, version: health.version, draining: health.draining === true }
          : null;
      return [hub, running] as const;
    }),
  );
  return new Map(found);
}

export interface Running {
  readonly build: string | null;
  readonly version: string | undefined;
  readonly draining: boolean;
}

interface Health extends Partial<HubHealth> {
  /** Status and body, to report an answer that did not come from a hub. */
  readonly said?: string;
}

async function troubleOf(
  url: string,
  hub: string,
  { build, least }: ExpectedHealth,
  token: RegionAddress["token"],
): Promise<string | null> {
  let health: Health;
  try {
    health = await healthOf(url, hub, token);
  } catch (error) {
    return messageOf(error);
  }
  if (health.node_id !== hub) return health.said ?? "another hub answers";
  if (build !== null && (health.build ?? null) !== build)
    return `runs build ${health.build ?? "unknown"}, not ${build}`;
  if (least === "healthy" ? health.status !== "healthy" : health.status === "unhealthy") return illness(health);
  if (least === "synced" && health.missing_hubs) return `lacks the records of ${health.missing_hubs.join(", ")}`;
  return least !== "up" && health.synced === false ? "is still catching up" : null;
}

async function healthOf(url: string, hub: string, token: RegionAddress["token"]): Promise<Health> {
  const response = await fetchAsMpreg(`${url}/hubs/${encodeURIComponent(hub)}/health`, {
    headers: token === undefined ? {} : { authorization: `Bearer ${await token()}` },
    signal: AbortSignal.timeout(CALL_TIMEOUT_MS),
  });
  const text = await response.text();
  return {
    ...(parseJson(text) as Health | undefined),
    said: `${response.status} ${cloudflareRefusal(response, text) ?? text.slice(0, 200)}`,
  };
}

function illness({ status, checks }: Health): string {
  const ill = Object.entries(checks ?? {}).filter(
    ([, check]) => check.status === "degraded" || check.status === "unhealthy",
  );
  return `${status ?? "says nothing"} (${ill.map(([name, { details }]) => `${name}: ${String(details)}`).join("; ")})`;
}
