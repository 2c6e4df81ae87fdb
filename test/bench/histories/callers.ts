/** Sends the requests of `test/histories` through the HTTP API, and reads every hub's answers. */
import pLimit from "p-limit";
import { MAX_PAGE } from "../../../hub-core/base/page-size.ts";
import type { Coordinates } from "../../../hub-core/base/types.ts";
import type { Answer, Request } from "../../histories/history.ts";
import { httpOf } from "../../histories/http.ts";
import {
  answerOf,
  type ClusterBody,
  type ClusterPage,
  NAMESPACES,
  NOTHING_THERE,
  type Reading,
  type RouteBody,
  type Subject,
  type Workload,
} from "../../histories/workload.ts";
import type { LocalPlanet } from "../../planet/local-planet.ts";

const PATIENCE_MS = 10_000;
const READS_AT_ONCE = 8;

interface Hub {
  readonly hub_id: string;
  readonly region: string;
  readonly coordinates: Coordinates;
}

export class Callers {
  readonly #planet: LocalPlanet;
  readonly #hubs: readonly Hub[];
  readonly #tokens: ReadonlyMap<string, string>;

  private constructor(planet: LocalPlanet, hubs: readonly Hub[], tokens: ReadonlyMap<string, string>) {
    this.#planet = planet;
    this.#hubs = hubs;
    this.#tokens = tokens;
  }

  /** Issues a token for each namespace. */
  static async of(planet: LocalPlanet): Promise<Callers> {
    const tokens = new Map<string, string>();
    for (const name of NAMESPACES) {
      const issued = await planet.mpregJson<{ token: string }>(
        "token",
        "issue",
        "--namespace",
        name,
        "--subject",
        name,
      );
      tokens.set(name, issued.token);
    }
    const { hubs } = (await planet.call(null, "/api/registry/status")).body as { hubs: readonly Hub[] };
    return new Callers(planet, hubs, tokens);
  }

  /** Sends a request to the edge of `region`, and records its answer. */
  async send(workload: Workload, subject: Subject, request: Request, region: string): Promise<void> {
    const { path, ...init } = httpOf(workload, subject, request, this.#hubs);
    const headers = { ...init.headers, authorization: `Bearer ${this.#tokens.get(request.namespace)}` };
    const url = this.#planet.region(region).url + path;
    const start = Date.now();
    const record = (hub: string, answer: Answer): void =>
      void subject.calls.push({ ...request, ...answer, hub, start, end: Date.now() });
    try {
      const signal = AbortSignal.timeout(PATIENCE_MS);
      const response = await fetch(url, { ...init, headers, signal });
      const text = await response.text();
      record(response.headers.get("x-mpreg-hub") ?? region, answerOf(response.status, text ? JSON.parse(text) : null));
    } catch (error) {
      const isUnsent = (error as { cause?: { code?: string } }).cause?.code === "ECONNREFUSED";
      record(region, isUnsent ? { outcome: "refused", code: "ECONNREFUSED" } : { outcome: "unknown" });
    }
  }

  /** Throws if a hub cannot answer, or says that it is not synced. */
  async read(workload: Workload): Promise<Reading[]> {
    const limit = pLimit(READS_AT_ONCE);
    const readings: Reading[] = [];
    for (const { hub_id: hub, region } of this.#hubs) {
      const get = <T>(path: string): Promise<T | null> =>
        limit(async () => {
          const { status, body } = await this.#planet.call(region, `/hubs/${hub}/api/${path}`, { role: "admin" });
          if (status === 200) return body as T;
          if (NOTHING_THERE.includes((body as { code: string }).code)) return null;
          throw new Error(`${hub} answered ${status} to ${path}: ${JSON.stringify(body)}`);
        });
      const health = await this.#planet.call(region, `/hubs/${hub}/health`);
      if ((health.body as { synced?: boolean }).synced === false) throw new Error(`${hub} is not synced`);
      const clusters = new Map<string, ClusterBody>();
      for (let cursor: string | null = workload.prefix; cursor?.startsWith(workload.prefix);) {
        const page: ClusterPage | null = await get<ClusterPage>(`clusters?limit=${MAX_PAGE}&cursor=${cursor}`);
        for (const cluster of page?.clusters ?? []) clusters.set(cluster.cluster_id, cluster);
        cursor = page?.next_cursor ?? null;
      }
      // A full hub answers a lean hub's list, so ask the lean hub itself about the clusters that it owns.
      const isLean = (await get<{ catalog: { lean?: boolean } }>("status"))?.catalog.lean;
      const owned = isLean ? workload.subjects.filter(({ id }) => clusters.get(id)?.hub_id === hub) : [];
      await Promise.all(
        owned.map(async ({ id }) => {
          const cluster = await get<ClusterBody>(`clusters/${id}`);
          if (cluster) clusters.set(id, cluster);
          else clusters.delete(id);
        }),
      );
      const routes = await Promise.all(
        workload.services.flatMap((service) =>
          NAMESPACES.map((namespace) => get<RouteBody>(`route?service=${service}&namespace=${namespace}&limit=50`)),
        ),
      );
      readings.push({ hub, clusters, routes: routes.filter((route) => route !== null) });
    }
    return readings;
  }
}
