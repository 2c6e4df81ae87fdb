/** Test fixture: three regions on virtual time, with a store for each and one data centre's cache. */

import { setImmediate } from "node:timers/promises";
import { expect, vi } from "vitest";
import type { Env } from "../../../durable-objects/deployment/index.ts";
import { takingSyncs } from "../../../durable-objects/sync-call.test-helper.ts";
import type { WorldHub } from "../../../hub-core/hub/hub-world.test-helper.ts";
import type { Question } from "../../../hub-core/hub/index.ts";
import { sleep } from "../../../lib/waits.ts";
import { handle } from "../app.test-helper.ts";
import { ctx, Region, tokenOf } from "./region.test-helper.ts";

const PLACES = { east: [39, -77], west: [53, -6], south: [1, 104] } as const;
type Name = keyof typeof PLACES;
export const REGIONS = Object.keys(PLACES) as Name[];
const HUBS: WorldHub[] = [
  { id: "hub-0", region: "east", tier: "global", parent: null },
  ...REGIONS.map((region, i) => ({ id: `hub-${i + 1}`, region, tier: "regional", parent: "hub-0" }) as const),
];
const FILE = JSON.stringify({
  federation: { name: "test", profile: "economy" },
  regions: Object.entries(PLACES).map(([id, [latitude, longitude]]) => ({
    id,
    url: `https://${id}.test`,
    coordinates: { latitude, longitude },
  })),
  hubs: HUBS.map(({ id, region, tier, parent }) => ({ id, region, hub_tier: tier, parent_hub: parent ?? undefined })),
  security: { authorization: { open: [] } },
});
const STEP_MS = 50;

interface Asking {
  readonly as?: string;
  readonly method?: string;
  readonly body?: unknown;
  /** Reads a stream only until it contains this text. */
  readonly upTo?: string;
}

/** The cluster `first` belongs to the region south. */
export class Planet {
  readonly outages = new Map<string, "fail" | "hang">();
  readonly roundTripMs: Record<string, number> = {};
  /** The region of each call that a hub has got. */
  readonly calls: string[] = [];
  readonly cache = new Map<string, ArrayBuffer>();
  readonly stored = new Map<string, ArrayBuffer>();
  readonly hubs: Region;
  writes = 0;
  readonly #realWork = new Set<Promise<unknown>>();

  constructor(settings: object) {
    this.hubs = new Region(HUBS.length, 0, settings, { hubs: HUBS, file: FILE });
    const relays = new Map(REGIONS.map((region) => [`${region}.test`, this.envOf(region)]));
    vi.spyOn(globalThis, "fetch").mockImplementation(async (url, init) => {
      const request = new Request(url as string, { ...init, duplex: "half" } as RequestInit);
      const { host } = new URL(request.url);
      const env = relays.get(host);
      const aborted = new Promise<never>((_, reject) => init?.signal?.addEventListener("abort", reject));
      return Promise.race([env ? handle(request, env, ctx) : new Response(host), aborted]);
    });
    const match = async (url: string) => this.cache.has(url) && new Response(this.cache.get(url));
    const put = async (url: string, response: Response) => this.cache.set(url, await response.arrayBuffer());
    vi.stubGlobal("caches", { open: async () => ({ match, put }) });
    // Cryptography takes real time, during which the virtual clock must stand still.
    for (const name of ["sign", "verify", "digest", "importKey", "encrypt", "decrypt"] as const) {
      const real = crypto.subtle[name].bind(crypto.subtle) as (...input: unknown[]) => Promise<never>;
      vi.spyOn(crypto.subtle, name).mockImplementation((...input: unknown[]) => {
        const work = real(...input).finally(() => this.#realWork.delete(work));
        this.#realWork.add(work);
        return work;
      });
    }
  }

  envOf(region: Name): Env {
    const get = (hub: string) => {
      expect(HUBS.find(({ id }) => id === hub)?.region, "an edge has only its own region's objects").toBe(region);
      const stub = this.hubs.env.HUB.get(hub as never) as unknown as Record<string, (input: unknown) => unknown>;
      const call = (name: string) => async (input: unknown) => {
        if (this.outages.get(region) === "hang") await new Promise(() => undefined);
        if (this.outages.has(region)) throw new Error("internal error");
        if (name !== "gather") this.calls.push(region);
        if (this.roundTripMs[region]) await sleep(this.roundTripMs[region]);
        return stub[name]?.(input);
      };
      return takingSyncs({ ask: call("ask"), askAll: call("askAll"), gather: call("gather") });
    };
    const put = async (_: string, bytes: ArrayBuffer) => {
      this.writes += 1;
      this.stored.set(region, bytes);
    };
    const EDGE_COPY = { get: async () => this.stored.get(region) ?? null, put };
    return { ...this.hubs.env, MPREG_REGION: region, HUB: { idFromName: String, get }, EDGE_COPY } as unknown as Env;
  }

  /** Returns the function that sends requests to a new isolate. */
  isolate(region: Name = "east", colo: string | null = "IAD", more: object = {}) {
    const env = { ...this.envOf(region), ...more };
    return async (
      path: string,
      { as = "ada", upTo, body, method = body === undefined ? "GET" : "POST" }: Asking = {},
    ) => {
      const token = await tokenOf({ sub: as, jti: as, roles: ["admin"] });
      const headers = { authorization: `Bearer ${token}`, "content-type": "application/json" };
      const request = new Request(`https://${region}.test${path}`, { method, headers, body: JSON.stringify(body) });
      const startedAt = Date.now();
      const response = await this.until(handle(Object.assign(request, colo && { cf: { colo } }), env, ctx));
      const { status } = response;
      const text = await (upTo ? this.until(readUpTo(response, upTo)) : response.text());
      const json = /^[[{]/.test(text) ? JSON.parse(text) : null;
      return { status, headers: response.headers, text, json, waitedMs: Date.now() - startedAt };
    };
  }

  async tell(question: Question): Promise<void> {
    expect(await this.until(this.hubs.ask("hub-3", question))).toMatchObject({ ok: true });
  }

  async until<T>(work: T | Promise<T>): Promise<T> {
    let isDone = false;
    void Promise.allSettled([work]).then(() => (isDone = true));
    for (;;) {
      for (let quiet = 0; quiet < 4; quiet++) {
        if (this.#realWork.size > 0) quiet = 0;
        await Promise.allSettled([...this.#realWork, setImmediate()]);
      }
      if (isDone) return work;
      await vi.advanceTimersByTimeAsync(STEP_MS);
    }
  }

  pass(ms: number): Promise<void> {
    return this.until(sleep(ms));
  }
}

export function register(planet: Planet, clusterId: string, name = "web"): Promise<void> {
  const cluster = { clusterId, endpoints: [{ url: `https://${clusterId}.example` }], services: [{ name }] };
  return planet.tell({ kind: "cluster-register", cluster, assigned: true });
}

export const setFlag = (planet: Planet, value: string, key = "closed") =>
  planet.tell({ kind: "state-put", group: "global", key, value });
export const named = ({ text }: { text: string }) => ["early", "later"].filter((id) => text.includes(`${id}.example`));

export async function start(settings: object): Promise<Planet> {
  const planet = new Planet(settings);
  await register(planet, "early");
  await setFlag(planet, "no");
  await planet.pass(2_000);
  return planet;
}

export function stopAll(planet: Planet, how: "fail" | "hang"): void {
  for (const region of REGIONS) planet.outages.set(region, how);
}

async function readUpTo({ body }: Response, end: string): Promise<string> {
  let text = "";
  for await (const chunk of body ?? []) {
    text += new TextDecoder().decode(chunk);
    if (text.includes(end)) break;
  }
  return text;
}
