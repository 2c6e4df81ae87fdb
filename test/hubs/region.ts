/** The Workers of `miniflareFederation`, under the platform's limits. Each has a process of its own, which a test can kill. */
import { readFileSync } from "node:fs";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type JWTPayload, SignJWT } from "jose";
import { Miniflare } from "miniflare";
import { scriptOf } from "../../hub-core/base/config/index.ts";
import { WORKER_ENTRY } from "../../infra/base/layout.ts";
import { compileWorker } from "../../infra/base/runtime/bundle.ts";
import { type Deployed, enforceLimits } from "../../infra/local/platform/enforce.ts";
import { LIMIT_MODES, type LimitMode } from "../../infra/local/platform/limits.ts";
import { miniflareFederation, type RegionWorker } from "../../infra/local/testing/index.ts";
import { type Patience, until } from "../planet/local-planet.ts";
import { Wire } from "./wire.ts";

export const PEER_KEY = "the key by which the hubs of this test know each other";
const USER_KEY = "the key that signs the tokens of this test's users";
const DEFAULT_LIMITS = LIMIT_MODES.find((mode) => mode === process.env.MPREG_PLATFORM_LIMITS) ?? "on";

export const FEDERATION = `
federation: { name: test-planet, profile: responsive }
regions:
  - { id: us-east, coordinates: { latitude: 39.04, longitude: -77.49 } }
  - { id: eu-west, coordinates: { latitude: 53.35, longitude: -6.26 } }
hubs:
  - { id: global-hub, region: us-east, hub_tier: global }
  - { id: regional-us, region: us-east, hub_tier: regional, parent_hub: global-hub }
  - { id: local-nyc, region: us-east, hub_tier: local, parent_hub: regional-us, coordinates: { latitude: 40.71, longitude: -74.01 } }
  - { id: regional-eu, region: eu-west, hub_tier: regional, parent_hub: global-hub }
  - { id: local-lon, region: eu-west, hub_tier: local, parent_hub: regional-eu, coordinates: { latitude: 51.51, longitude: -0.13 } }
security: { authorization: { open: [/health, /api/route, /proxy, /openapi.json] } }
`;

/** A group is founded only once all its hubs run, so a test that writes with one region must name no other. */
export const US_ONLY = FEDERATION.replaceAll(/^.*eu-west.*\n/gm, "");

export type Role = "viewer" | "operator" | "admin";

export interface LogLine {
  readonly event: string;
  readonly node_id: string;
  readonly [field: string]: unknown;
}

type RuntimeOptions = (codeUpdateDelayMs: number) => Promise<ConstructorParameters<typeof Miniflare>[0]>;

export class Region {
  readonly id: string;
  readonly wire: Wire;
  /** Log lines of the region's hubs and edge. */
  readonly lines: readonly LogLine[];
  readonly #options: RuntimeOptions;
  #runtime: Miniflare | null = null;
  #url: URL | null = null;

  constructor(id: string, wire: Wire, lines: readonly LogLine[], options: RuntimeOptions) {
    this.id = id;
    this.wire = wire;
    this.lines = lines;
    this.#options = options;
  }

  /** Hubs keep the code and variables of the previous start for `codeUpdateDelayMs`, as they may after a deployment. */
  async start(codeUpdateDelayMs = 0): Promise<void> {
    this.#runtime = new Miniflare(await this.#options(codeUpdateDelayMs));
    this.#url = await this.#runtime.ready;
    await this.wire.connectTo(this.#url);
  }

  /** The URL for clients, which faults between regions do not affect. */
  get url(): URL {
    if (!this.#url) throw new Error(`region ${this.id} is not running`);
    return this.#url;
  }

  /** Kills the process and keeps its storage. */
  async stop(): Promise<void> {
    await this.#runtime?.dispose();
    this.#runtime = null;
  }

  /** Evicts the hub once it is idle. With "hibernate", its incoming sockets stay open. */
  async evict(hub: string, webSockets: "close" | "hibernate"): Promise<void> {
    if (!this.#runtime) throw new Error(`region ${this.id} is not running`);
    await this.#runtime.unsafeEvictDurableObject(scriptOf(this.id), "HubObject", { name: hub, webSockets });
  }

  /** Runs SQL inside a hub's own storage. */
  async sql(hub: string, statement: string): Promise<Record<string, unknown>[]> {
    if (!this.#runtime) throw new Error(`region ${this.id} is not running`);
    const storage = await this.#runtime.unsafeGetDurableObjectStorage(scriptOf(this.id), "HubObject", { name: hub });
    return [...(await storage.exec(statement))];
  }
}

export interface PlanetOptions {
  readonly platformLimits?: LimitMode;
  /** Entry of a Worker to run instead of the real one. */
  readonly workerEntry?: string;
  /** Text of a federation file. */
  readonly federation?: string;
  /** Further variables of a region's deployment, asked for at each start. */
  readonly variables?: (region: string) => Readonly<Record<string, string>>;
  /** The directory on the hubs' disk, as the open-source runtime serves it. */
  readonly disk?: (request: Request) => Promise<Response>;
  /** Receives all output of the runtime and the worker, instead of the console. */
  readonly written?: (line: string) => void;
}

const scripts = new Map<string, Promise<Uint8Array>>();

/** Compiles each Worker once for all the tests of a process. */
function compiled(entry: string): Promise<Uint8Array> {
  return scripts.getOrInsertComputed(entry, () => compileWorker(entry));
}

function textsOf(env: RegionWorker["config"]["env"]): Record<string, string> {
  return Object.fromEntries(
    Object.entries(env).flatMap(([name, binding]) => (binding.type === "text" ? [[name, binding.value]] : [])),
  );
}

function mapValues<T>(texts: Readonly<Record<string, string>>, change: (text: string) => T): Record<string, T> {
  return Object.fromEntries(Object.entries(texts).map(([name, text]) => [name, change(text)]));
}

export class Planet {
  readonly regions: readonly Region[];
  readonly #directory: string;

  private constructor(regions: readonly Region[], directory: string) {
    this.regions = regions;
    this.#directory = directory;
  }

  static async start(ids: readonly string[], options: PlanetOptions = {}): Promise<Planet> {
    const { federation = FEDERATION, variables = () => ({}), disk, written, platformLimits = DEFAULT_LIMITS } = options;
    const directory = await mkdtemp(join(tmpdir(), "mpreg-test-"));
    const bundle = join(directory, "worker.mjs");
    await writeFile(bundle, await compiled(options.workerEntry ?? WORKER_ENTRY));
    const topology = join(directory, "federation.yaml");
    await writeFile(topology, federation);
    const wires = await Promise.all(ids.map(async (id) => ({ id, wire: await Wire.open() })));
    const urls = Object.fromEntries(wires.map(({ id, wire }) => [id, wire.url]));
    const regions = wires.map(({ id, wire }) => {
      const lines: LogLine[] = [];
      let deployed: Deployed | null = null;
      const options: RuntimeOptions = async (delayMs) => {
        const deferred = deployed && delayMs > 0 ? { ...deployed, until: Date.now() + delayMs } : null;
        const given = {
          // The Worker parses the text itself, as it does in a deployment.
          MPREG_FEDERATION: federation,
          MPREG_PEER_KEY: PEER_KEY,
          JWT_SECRET_KEY: USER_KEY,
          ...variables(id),
        };
        const { workers } = await miniflareFederation({ topology, urls, variables: given });
        const config = workers.find((worker) => worker.config.name === scriptOf(id))?.config;
        if (!config) throw new Error(`the federation has no region ${id}`);
        deployed = { bundle, variables: textsOf(config.env) };
        const home = await mkdtemp(join(directory, "modules-"));
        const { modules, secrets } = await enforceLimits(platformLimits, home, deployed, deferred);
        const env = {
          ...config.env,
          ...mapValues(secrets, (value) => ({ type: "text", value }) as const),
          ...(disk && { DISK: { type: "fetcher", handler: disk as never } as const }),
        };
        const manifest = {
          mainModule: Object.keys(modules)[0] ?? "",
          modules: mapValues(modules, (file) => ({ type: "esm", contents: readFileSync(file, "utf8") }) as const),
        };
        return {
          workers: [{ config: { ...config, env, manifest } }],
          handleStructuredLogs: ({ message }) => {
            if (written) written(message);
            else if (message.startsWith("{")) lines.push(JSON.parse(message) as LogLine);
            else process.stderr.write(`${id}: ${message}\n`);
          },
          unsafeInspectDurableObjects: true,
          cf: false,
          resourcePersistencePath: join(directory, id),
        };
      };
      return new Region(id, wire, lines, options);
    });
    await Promise.all(regions.map((region) => region.start()));
    return new Planet(regions, directory);
  }

  region(id: string): Region {
    const region = this.regions.find((each) => each.id === id);
    if (!region) throw new Error(`no region ${id}`);
    return region;
  }

  async stop(): Promise<void> {
    await Promise.all(this.regions.flatMap((region) => [region.wire.close(), region.stop()]));
    await rm(this.#directory, { recursive: true, force: true });
  }
}

/** `claims` are added to the token, for example to limit it to namespaces. */
export function userToken(role: Role | "agent", subject: string, claims: JWTPayload = {}): Promise<string> {
  return new SignJWT({ ...claims, roles: [role] })
    .setProtectedHeader({ alg: "HS256" })
    .setIssuer("mpreg-federation")
    .setSubject(subject)
    .setExpirationTime(claims.exp ?? "10m")
    .sign(new TextEncoder().encode(USER_KEY));
}

/** A call to a region's edge, as an outsider makes it. */
export async function call(
  region: Region,
  path: string,
  init: {
    method?: string;
    body?: unknown;
    role?: Role;
    subject?: string;
    signal?: AbortSignal;
    headers?: Readonly<Record<string, string>>;
  } = {},
) {
  const headers: Record<string, string> = { ...init.headers };
  if (init.role) headers.authorization = `Bearer ${await userToken(init.role, init.subject ?? "test")}`;
  if (init.body !== undefined) headers["content-type"] = "application/json";
  const response = await fetch(new URL(path, region.url), {
    method: init.method ?? "GET",
    headers,
    ...(init.body === undefined ? {} : { body: JSON.stringify(init.body) }),
    ...(init.signal && { signal: init.signal }),
  });
  const text = await response.text();
  const isJson = response.headers.get("content-type")?.includes("json") ?? false;
  return {
    status: response.status,
    headers: response.headers,
    body: isJson && text !== "" ? (JSON.parse(text) as Record<string, unknown>) : text,
  };
}

/** An edge that runs always answers, so an error or a failed assertion during the wait fails the test. */
export const SOON: Patience = { withinMs: 20_000, everyMs: 50, isFatal: () => true };

/** Repeats a request while it gets 503, which a busy or starting hub may answer. Returns the first other answer. */
export function served<T extends { readonly status: number }>(what: string, ask: () => Promise<T>): Promise<T> {
  return until(`${what} is served`, SOON, async () => {
    const answer = await ask();
    return answer.status === 503 ? undefined : answer;
  });
}
