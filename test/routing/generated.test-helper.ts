/** Generates catalogs that mix all features that affect how clients are shared, and asks them in every way. */
import * as fc from "fast-check";
import { questionFor, rankedEndpoints } from "../../addons/dns/edge/endpoints.ts";
import { type DnsEndpoint, parseName, type ServiceName } from "../../addons/dns/formats/index.ts";
import type { Splits } from "../../hub-core/base/config/index.ts";
import type { ClusterView } from "../../hub-core/base/machine/catalog-view.ts";
import type { Coordinates } from "../../hub-core/base/types.ts";
import { NEWEST_VERSION } from "../../hub-core/base/wire/versions.ts";
import { SliceCopy, SliceSource } from "../../hub-core/catalog/mirror/index.ts";
import {
  onItsSide,
  type RouteAnswer,
  type RouteQuestion,
  type Router,
  STRATEGIES,
} from "../../hub-core/catalog/routing/index.ts";
import { clusterView, MemoryCatalog } from "../../hub-core/catalog/routing/testing/memory-catalog.ts";
import { plainQuestion } from "../../hub-core/catalog/routing/testing/question.ts";
import { routerOver } from "../../hub-core/catalog/routing/testing/router.ts";

export const NOW = 4_000;
const CLIENT: Coordinates = { latitude: 10, longitude: 10 };

/** `usual` in most cases, so that catalogs keep enough clusters that serve. */
const mostly = <const T>(usual: T, ...others: T[]): fc.Arbitrary<T> =>
  fc.oneof({ weight: 3, arbitrary: fc.constant(usual) }, { weight: 1, arbitrary: fc.constantFrom(...others) });

const cluster = fc.record({
  /** Towns are a thousand kilometres apart. */
  town: fc.constantFrom<number>(0, 0, 1, 1, 1, 2),
  /** Makes chains of clusters that each tie only with their neighbours. */
  costMs: mostly<number>(0, 0.5, 1.5, 3, 4.5),
  region: fc.constantFrom("north", "south"),
  weight: fc.constantFrom<number>(1, 100, 100, 300, 0),
  priority: mostly<number>(0, 1, 3),
  state: mostly("passing", "warning", "critical", "draining", "maintenance"),
  vouched: mostly<boolean>(true, true, false),
  isRamping: mostly<boolean>(false, false, true),
  hasWindow: mostly<boolean>(false, false, false, true),
  capacity: fc.constantFrom<number | null>(null, 20, 100, 500),
  demand: fc.constantFrom<number>(0, 0, 0.2, 0.6, 0.85, 0.91, 1.5),
  version: fc.constantFrom("1.0.0", "1.0.0", "2.0.0"),
  isTagged: fc.boolean(),
  jurisdiction: mostly<string>("eu", "us"),
  /** The first endpoint never fails. */
  endpoints: fc.array(fc.record({ weight: fc.constantFrom<number>(1, 1, 3, 0), fails: mostly<boolean>(false, true) }), {
    minLength: 1,
    maxLength: 4,
  }),
});

const splits = fc.constantFrom<Splits>(
  {},
  {},
  { api: [{ version: "^2", tags: [], share: 0.3 }] },
  { api: [{ version: null, tags: ["gpu"], share: 0.5 }] },
  { "default/api": [{ version: "2.0.0", tags: [], share: 0, canary: "stopped" }] },
);

export const worlds = fc.record({
  clusters: fc
    .array(cluster, { minLength: 2, maxLength: 24, size: "max" })
    .map((all) => all.map((one, i) => ({ ...one, id: `c${i}` }))),
  splits,
  asked: fc.record({
    strategy: mostly("best", ...STRATEGIES),
    tags: mostly<string[]>([], ["gpu"]),
    jurisdiction: mostly<string | null>(null, "eu"),
    part: fc.nat(9_999),
    limit: fc.constantFrom<number>(1, 3, 8, 20),
  }),
});

export type World = typeof worlds extends fc.Arbitrary<infer T> ? T : never;
export type Cluster = World["clusters"][number];
/** Fractions of the clients, by cluster or by endpoint. */
export type Parts = Readonly<Record<string, number>>;

export const PLAIN: Omit<Cluster, "id"> = {
  town: 0,
  costMs: 0,
  region: "north",
  weight: 100,
  priority: 0,
  state: "passing",
  vouched: true,
  isRamping: false,
  hasWindow: false,
  capacity: 100,
  demand: 0,
  version: "1.0.0",
  isTagged: false,
  jurisdiction: "eu",
  endpoints: [{ weight: 1, fails: false }],
};

function viewOf(one: Cluster): ClusterView {
  const { id, town, vouched, weight, capacity, demand, version, state, region, jurisdiction, endpoints } = one;
  return clusterView(id, {
    at: { latitude: CLIENT.latitude, longitude: CLIENT.longitude + 10 * town },
    vouched,
    service: { weight, capacity, demand, load: Math.min(0.95, demand), version, tags: one.isTagged ? ["gpu"] : [] },
    record: {
      state,
      region,
      jurisdiction,
      metadata: { routing: { priority: one.priority, cost_ms: one.costMs } },
      endpoints: endpoints.map((endpoint, i) => ({ url: `https://${id}-${i}.example`, weight: endpoint.weight })),
      failingEndpoints: endpoints.flatMap(({ fails }, index) =>
        fails && index > 0 ? { index, reason: "down", cause: "check" as const, ejected: "" } : [],
      ),
      ...(one.isRamping && { stateSince: 0, rampUntil: 10_000 }),
      ...(one.hasWindow && { maintenance: { startsAt: 0, endsAt: 10_000 } }),
    },
  });
}

export class Asked {
  readonly #world: World;
  readonly #catalog = new MemoryCatalog();
  readonly #router: Router = routerOver(this.#catalog);
  readonly #question: RouteQuestion;

  constructor(world: World, change: (one: Cluster) => Partial<Cluster> | false = () => false) {
    this.#world = world;
    for (const one of world.clusters) this.#catalog.putCluster(viewOf({ ...one, ...change(one) }));
    this.#question = onItsSide({ ...plainQuestion("api", CLIENT), ...world.asked }, world.splits);
  }

  route(more: Partial<RouteQuestion>): RouteAnswer | null {
    const reply = this.#router.route({ ...this.#question, ...more }, NOW);
    return reply.ok ? reply.value : null;
  }

  /** Routes many clients, one after the other. */
  routes(count: number, isSticky = false, more: Partial<RouteQuestion> = {}): RouteAnswer[] {
    return Array.from({ length: count }, (_, i) =>
      this.route({ decisionId: `d-${i}`, sticky: isSticky ? `user-${i}` : null, ...more }),
    ).filter((answer) => answer !== null);
  }

  /** The shares that a what-if simulation uses. */
  shares(more: Partial<RouteQuestion> = {}, router = this.#router): Parts {
    const shares = router.shares({ ...this.#question, ...more }, NOW);
    return Object.fromEntries(shares.map(({ to, part }) => [to, part]));
  }

  localShares(): Parts {
    const copy = new SliceCopy();
    const sections = new SliceSource(this.#catalog).sections(["api"], null, NEWEST_VERSION);
    copy.apply({ sections, protocol_version: NEWEST_VERSION, changed_at: 0 });
    return this.shares({}, routerOver(copy.mirror));
  }

  /** A name has no strategy and no jurisdiction. */
  dns(keyword: "service" | "nearest", region?: string): DnsEndpoint[] {
    const { tags, part } = this.#world.asked;
    const name = parseName([...tags, "api", keyword, ...(region ? [region] : []), "mpreg"].join(".")) as ServiceName;
    const question = questionFor(
      name,
      { position: this.#question.position, address: null, namespace: null },
      this.#catalog,
    );
    const routing = { mirror: this.#catalog, router: this.#router, splits: this.#world.splits };
    return question ? rankedEndpoints(name, { ...question, part }, routing, NOW) : [];
  }
}

export function tally(names: readonly string[], weights: readonly number[] = names.map(() => 1)): Parts {
  const all = weights.reduce((sum, weight) => sum + weight, 0);
  const parts: Record<string, number> = {};
  for (const [i, name] of names.entries()) parts[name] = (parts[name] ?? 0) + (weights[i] as number) / all;
  return parts;
}

/** The largest difference between the fractions of one name. */
export function distance(a: Parts, b: Parts): number {
  return Math.max(0, ...Object.keys({ ...a, ...b }).map((name) => Math.abs((a[name] ?? 0) - (b[name] ?? 0))));
}
