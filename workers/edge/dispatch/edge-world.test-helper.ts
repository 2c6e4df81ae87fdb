/** Test fixture: the edges of two regions, with scripted hubs that record their requests. */

import { SignJWT } from "jose";
import { afterEach, beforeEach, vi } from "vitest";
import type { Env } from "../../../durable-objects/deployment/index.ts";
import { type RpcMessage, received, sent } from "../../../durable-objects/rpc-message.ts";
import { takingSyncs } from "../../../durable-objects/sync-call.test-helper.ts";
import { answered, type Reply, refused } from "../../../hub-core/base/problem.ts";
import type { Caller, Request as HubRequest, Question } from "../../../hub-core/hub/index.ts";
import { inVirtualTime } from "../../base/virtual-time.test-helper.ts";
import { handle } from "../app.test-helper.ts";

const USER_KEY = "the key that signs the tokens of this test's users";
const PEER_KEY = "the key by which the hubs of this test know each other";
const federationOf = (localHubs: readonly string[]) => `
federation: { name: planet }
regions:
  - { id: us-east, coordinates: { latitude: 39.04, longitude: -77.49 }, url: "https://us-east.example" }
  - { id: eu-west, coordinates: { latitude: 53.35, longitude: -6.26 }, url: "https://eu-west.example" }
hubs:
  - { id: global-hub, region: us-east, hub_tier: global }
  - { id: regional-us, region: us-east, hub_tier: regional, parent_hub: global-hub }
  - { id: local-us, region: us-east, hub_tier: local, parent_hub: regional-us }
  - { id: regional-eu, region: eu-west, hub_tier: regional, parent_hub: global-hub }
  - { id: local-eu, region: eu-west, hub_tier: local, parent_hub: regional-eu }
${localHubs.map((id) => `  - { id: ${id}, region: us-east, hub_tier: local, parent_hub: regional-us }`).join("\n")}
consensus: { proposal_timeout: 10.0 }
security: { authorization: { open: [/health, /api/route, /proxy, /openapi.json] } }
`;

/** The hubs in the catalog. `regional-ap` joined later, so it is not in the configuration. */
const HUBS = [
  ["global-hub", "global", "us-east"],
  ["regional-us", "regional", "us-east"],
  ["regional-eu", "regional", "eu-west"],
  ["regional-ap", "regional", "ap-south"],
].map(([hub_id, tier, region]) => ({ hub_id, tier, region, state: "alive" }));

export type Says = (hub: string, question: HubRequest) => Reply | Promise<Reply> | "dead" | "silent";

export interface EdgeWorld {
  /** Requests that the hubs received, except hub lookups. */
  readonly asked: { readonly hub: string; readonly question: HubRequest }[];
  /** The caller that the edge attached to each request. */
  readonly callers: (Caller | undefined)[];
  /** The number of subrequests to hubs. */
  calls: number;
  says: Says;
  /** Makes every hub request fail. */
  hubsAway: boolean;
  /** Additional local hubs in us-east, besides `local-us`. */
  localHubs: readonly string[];
  /** Additional lines of the federation file. */
  settings: string;
  /** Regions whose edge is partitioned from the others. */
  readonly cut: Set<string>;
  /** Regions whose edge refuses connections. */
  readonly down: Set<string>;
  /** Regions whose hubs the catalog lists as failed. */
  readonly failed: Set<string>;
  /** Regions whose hubs have left. */
  readonly left: Set<string>;
  /** Regions that the federation has removed. */
  readonly removed: Set<string>;
  /** The static assets binding, if any. */
  assets: NonNullable<Env["ASSETS"]> | null;
  /** Sends a request to the edge of `init.region` (default: us-east). */
  send(path: string, init?: SendOptions): Promise<Response>;
  /** Like `send`, but advances fake timers until the response arrives. */
  sendAndWait(path: string, init?: SendOptions): Promise<Response>;
}

interface SendOptions {
  readonly method?: string;
  readonly region?: string;
  readonly role?: "agent" | "viewer" | "operator" | "admin" | null;
  readonly headers?: Record<string, string>;
  readonly json?: unknown;
  readonly body?: string;
}

/** Call once per test file. The fixture is reset before each test. */
export function edgeWorld(): EdgeWorld {
  const world: EdgeWorld = {
    localHubs: [],
    settings: "",
    asked: [],
    callers: [],
    calls: 0,
    says: () => answered({}),
    hubsAway: false,
    cut: new Set(),
    down: new Set(),
    failed: new Set(),
    left: new Set(),
    removed: new Set(),
    assets: null,
    send: async (path, options = {}) => arrive(world, await requestOf(path, options)),
    sendAndWait: (path, options) => inVirtualTime(() => world.send(path, options)),
  };
  beforeEach(() => {
    world.asked.length = 0;
    world.callers.length = 0;
    world.calls = 0;
    world.cut.clear();
    world.down.clear();
    world.failed.clear();
    world.left.clear();
    world.removed.clear();
    world.localHubs = [];
    world.settings = "";
    world.says = () => answered({});
    world.hubsAway = false;
    world.assets = null;
    vi.spyOn(console, "warn").mockReturnValue();
    // Node requires `duplex` for a streaming body, but the Workers types do not declare it.
    const streamed = { duplex: "half" } as RequestInit;
    vi.spyOn(globalThis, "fetch").mockImplementation(async (input, init) => {
      const request = new Request(input, { ...init, ...streamed });
      const region = regionOf(request);
      if (world.down.has(region)) throw new Error("connect: Connection refused");
      if (world.cut.has(region) || !REGIONS.includes(region)) throw new Error("Network connection lost.");
      return abortable(arrive(world, request), init?.signal ?? null);
    });
    // Make `AbortSignal.timeout` obey fake timers.
    vi.spyOn(AbortSignal, "timeout").mockImplementation((ms) => {
      const late = new AbortController();
      setTimeout(() => late.abort(new Error("too late")), ms);
      return late.signal;
    });
  });
  afterEach(() => {
    vi.useRealTimers();
    vi.restoreAllMocks();
  });
  return world;
}

function abortable(response: Promise<Response>, signal: AbortSignal | null): Promise<Response> {
  const aborted = new Promise<never>((_, reject) => {
    signal?.addEventListener("abort", () => reject(signal.reason));
  });
  return Promise.race([response, aborted]);
}

const REGIONS = ["us-east", "eu-west"];
const regionOf = (request: Request): string => new URL(request.url).hostname.split(".")[0] ?? "";

async function requestOf(path: string, options: SendOptions): Promise<Request> {
  const { method = "GET", region = "us-east", role = "operator", json, body = json && JSON.stringify(json) } = options;
  const headers = new Headers(options.headers);
  if (role !== null) headers.set("authorization", `Bearer ${await tokenOf(role)}`);
  if (body !== undefined && !headers.has("content-type")) headers.set("content-type", "application/json");
  if (method === "PUT" && typeof body === "string") headers.set("content-length", String(new Blob([body]).size));
  return new Request(`https://${region}.example${path}`, { method, headers, body: (body as string) ?? null });
}

async function arrive(world: EdgeWorld, request: Request): Promise<Response> {
  const ctx = { waitUntil: () => undefined, passThroughOnException: () => undefined } as unknown as ExecutionContext;
  return handle(request, envOf(world, regionOf(request)), ctx);
}

function envOf(world: EdgeWorld, region: string): Env {
  const ask = async (hub: string, question: HubRequest): Promise<Reply> => {
    if (world.hubsAway) throw new Error("the object was reset");
    if (world.left.has(region) && question.kind !== "locate" && question.kind !== "last-known-hubs")
      return refused(503, "hub_left", "gone");
    if (question.kind === "registry-status" || question.kind === "last-known-hubs")
      return answered({
        hubs: HUBS.map((each) => (world.failed.has(each.region ?? "") ? { ...each, state: "failed" } : each)),
        removed_regions: [...world.removed],
      });
    if (question.kind === "locate") {
      const found = HUBS.find(({ hub_id }) => hub_id === question.hubId);
      return answered({ ...found, address: `https://${found?.region}.example` });
    }
    world.asked.push({ hub, question });
    const said = world.says(hub, question);
    if (said === "dead") throw new Error("the object was reset");
    return said === "silent" ? new Promise(() => undefined) : said;
  };
  const heard = (hub: string, { caller, ...question }: Question): Promise<Reply> => {
    // Syncs run on timers, and could be recorded in a later test.
    if (question.kind === "edge-sync") return Promise.resolve(answered({ catalog: null, revoked: null, wait_ms: 0 }));
    world.callers.push(caller);
    return ask(hub, question);
  };
  const get = (hub: string) => {
    world.calls += 1;
    return takingSyncs(stubOf(hub));
  };
  const stubOf = (hub: string) => ({
    ask: async (question: RpcMessage<Question>) => copied(await heard(hub, received(question))),
    gather: async () => undefined,
    /** The response to a request without a peer token. */
    fetch: async () => Response.json({ code: "unauthenticated" }, { status: 401 }),
    askAll: (questions: readonly RpcMessage<Question>[]) =>
      Promise.all(questions.map(async (question) => copied(await heard(hub, received(question))))),
  });
  return {
    HUB: { idFromName: (hub: string) => hub, get } as unknown as Env["HUB"],
    ...(world.assets && { ASSETS: world.assets }),
    MPREG_REGION: region,
    MPREG_FEDERATION: federationOf(world.localHubs) + world.settings,
    MPREG_PEER_KEY: PEER_KEY,
    JWT_SECRET_KEY: USER_KEY,
  };
}

/** Copies a reply the way Durable Object RPC does. */
const copied = (reply: Reply): RpcMessage<Reply> => structuredClone(sent(reply));

function tokenOf(role: string): Promise<string> {
  return new SignJWT({ roles: [role], ...(role === "agent" && { clusters: ["x"], services: "web" }) })
    .setProtectedHeader({ alg: "HS256" })
    .setIssuer("mpreg-federation")
    .setExpirationTime("10m")
    .sign(new TextEncoder().encode(USER_KEY));
}
