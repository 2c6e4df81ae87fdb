/** Test fixture: site Workers in virtual time, with two regions and the clusters `a` and `b` behind `fetch`. */
import { setImmediate as realTurn } from "node:timers/promises";
import { onTestFinished, vi } from "vitest";
import { MIN_FEED_INTERVAL_MS } from "../../hub-core/base/config/proxy-limits.ts";
import { Random } from "../../hub-core/base/random.ts";
import type { ClusterSpec } from "../../hub-core/catalog/routing/testing/memory-catalog.ts";
import type { ServiceRules } from "../../hub-core/services/declaration/declaration.ts";
import { bearerToken } from "../../lib/http/bearer-token.ts";
import { isFeedToken } from "../../lib/http/feed-token.ts";
import { LEASES_PATH } from "../../lib/single-active/lease-call.ts";
import type { SiteEnv } from "./env.ts";
import { HERE, PEER_KEY, TestRegion } from "./region.test-helper.ts";
import { siteWorker } from "./worker.ts";

type Behaviour = (request: Request) => Response | Promise<Response>;

export const FAR = { latitude: 40, longitude: 100 };
export const refuses: Behaviour = () => Promise.reject(new Error("Connection refused"));
export const hangs: Behaviour = ({ signal }) =>
  new Promise((_, reject) => signal.addEventListener("abort", () => reject(signal.reason)));

const REGIONS = [
  { id: "far", url: "https://far.example", coordinates: FAR },
  { id: "near", url: "https://near.example", coordinates: HERE },
];

/** Stands for workerd's streams. It has room for a short body, because most tests read none. */
class Passing extends TransformStream {
  constructor() {
    super({}, undefined, { highWaterMark: 4 });
  }
}

export class World {
  readonly region = new TestRegion();
  /** Replaces the answers of a cluster or a region, by the first label of its host. */
  readonly does: Record<string, Behaviour | undefined> = {};
  /** The first label of each host that was fetched. */
  readonly calls: string[] = [];
  readonly copy = { value: null as ArrayBuffer | null, writes: 0 };
  /** The cache of the data centre, which never lets anything expire. */
  readonly cache = new Map<string, ArrayBuffer>();
  /** The last request that a cluster received, and its settings for Cloudflare. */
  received = { request: new Request("https://nobody.example"), cf: undefined as unknown };
  env: SiteEnv;
  worker = siteWorker();
  /** Node's ciphers run in other threads, so virtual time must wait for them. */
  #ciphers = 0;
  /** In Node, the signal of a request no longer aborts once the request has been garbage-collected. */
  readonly #requests: Request[] = [];
  readonly #ctx = { waitUntil: (): void => undefined };

  /** `www.shop.example` is served by the service `web`, which has these rules. */
  constructor(rules: Partial<ServiceRules> = {}) {
    vi.useFakeTimers({ toFake: ["Date", "setTimeout", "clearTimeout"] });
    onTestFinished(() => void vi.useRealTimers().restoreAllMocks().unstubAllGlobals());
    const random = new Random(1);
    vi.spyOn(Math, "random").mockImplementation(() => random.float());
    const cache = {
      match: async (url: string) => (this.cache.has(url) ? new Response(this.cache.get(url)) : undefined),
      put: async (url: string, response: Response) => void this.cache.set(url, await response.arrayBuffer()),
    };
    for (const name of ["IdentityTransformStream", "FixedLengthStream"]) vi.stubGlobal(name, Passing);
    vi.stubGlobal("caches", { open: async () => cache });
    vi.spyOn(globalThis, "fetch").mockImplementation((url, init) => this.#fetch(String(url), init as RequestInit));
    vi.spyOn(console, "warn").mockImplementation(() => undefined);
    for (const name of ["importKey", "sign", "digest", "encrypt", "decrypt"] as const) this.#countCalls(name);
    const site = { hosts: ["www.shop.example"], service: "web", when_down: { page: "down.html" } };
    this.region.apply([site], [{ name: "web", ...rules }]);
    this.put("a");
    this.put("b");
    const put = async (_: string, value: ArrayBuffer) =>
      Object.assign(this.copy, { value, writes: this.copy.writes + 1 });
    const SITE_COPY = { get: async () => this.copy.value, put } as unknown as SiteEnv["SITE_COPY"];
    this.env = { MPREG_PEER_KEY: PEER_KEY, MPREG_SITE_REGIONS: JSON.stringify(REGIONS), SITE_COPY };
  }

  put(id: string, spec: ClusterSpec = {}, service = "web"): void {
    this.region.put(id, `https://${id}.example`, [service], spec);
  }

  hubsDo(behaviour: Behaviour | undefined): void {
    Object.assign(this.does, { near: behaviour, far: behaviour });
  }

  restart(): void {
    this.worker = siteWorker();
  }

  /** Starts a request, as Cloudflare would deliver it. `url` is relative to the site. */
  start(url = "/", headers: Record<string, string> = {}, init: RequestInit = {}): Promise<Response> {
    const all = { "cf-connecting-ip": "203.0.113.9", ...headers };
    const request = new Request(new URL(url, "https://www.shop.example"), { ...init, headers: all });
    return this.worker.fetch(Object.assign(request, { cf: HERE }), this.env, this.#ctx);
  }

  /** Lets time pass until the request is answered. */
  async visit(...request: Parameters<World["start"]>): Promise<Response> {
    let isAnswered = false;
    const answer = this.start(...request).finally(() => (isAnswered = true));
    for (let stepMs = 0; !isAnswered; stepMs = Math.min(500, 2 * stepMs + 1)) await this.pass(stepMs);
    return answer;
  }

  /** The response's body, which by default is the id of the cluster. */
  async read(...request: Parameters<World["start"]>): Promise<string> {
    return (await this.visit(...request)).text();
  }

  async pass(ms: number): Promise<void> {
    await vi.advanceTimersByTimeAsync(ms);
    for (let calm = 0; calm < 3; calm = this.#ciphers > 0 ? 0 : calm + 1) await realTurn();
  }

  /** Lets the next update become due, and runs it. */
  async update(): Promise<void> {
    await this.pass(4_000);
    await this.visit();
    await this.pass(MIN_FEED_INTERVAL_MS);
  }

  async #fetch(url: string, init: RequestInit): Promise<Response> {
    const request = new Request(url, { ...init, duplex: "half" } as RequestInit);
    const name = new URL(url).hostname.split(".")[0] as string;
    const isRegion = REGIONS.some(({ id }) => id === name);
    this.calls.push(name);
    this.#requests.push(request);
    if (!isRegion) this.received = { request, cf: init.cf };
    const does = this.does[name];
    if (does) return does(request);
    if (!isRegion) return new Response(name);
    const isPeer = await isFeedToken(bearerToken(request.headers.get("authorization")), [PEER_KEY]);
    if (!isPeer) return new Response(null, { status: 401 });
    return Response.json(url.endsWith(LEASES_PATH) ? this.region.leases() : this.region.answer(await request.json()));
  }

  #countCalls(name: keyof SubtleCrypto): void {
    const real = (crypto.subtle[name] as (...input: unknown[]) => Promise<unknown>).bind(crypto.subtle);
    vi.spyOn(crypto.subtle, name as "sign").mockImplementation((...input) => {
      this.#ciphers += 1;
      return real(...input).finally(() => (this.#ciphers -= 1)) as Promise<ArrayBuffer>;
    });
  }
}
