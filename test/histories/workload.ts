/** Draws the requests about many cluster ids, records their answers, and counts the verdicts. It sends nothing itself. */
import { hash32, type Random } from "../../hub-core/base/random.ts";
import { check, type Kind } from "./check.ts";
import type { Answer, Call, Clocks, Request, Shown, View } from "./history.ts";

export const NAMESPACES = ["shop", "lab", "mail"] as const;
/** The codes with which a hub says that it has no such cluster or route. */
export const NOTHING_THERE: readonly string[] = ["cluster_unknown", "service_unknown", "no_eligible_cluster"];
/** One route lists up to 50 clusters, so it shows all clusters of a service. */
const IDS_PER_SERVICE = 40;
/** The number of requests about each id during the faults. */
export const REQUESTS_PER_ID = 10;
const DAY_MS = 86_400_000;
const LEAST_ACKNOWLEDGED = 5;

type Mix = readonly (readonly [weight: number, kind: Request["kind"], sender?: "instance"])[];

/** Each id has one mix. Only the last decision shows in the end, so some mixes leave out what would hide a loss. */
const MIXES: readonly Mix[] = [
  [
    [3, "register"],
    [2, "heartbeat"],
    [2, "drain"],
    [1, "undrain"],
    [2, "window"],
    [1, "end-window"],
    [1, "remove"],
  ],
  [
    [4, "register"],
    [3, "remove"],
    [1, "drain"],
    [1, "window"],
  ],
  [
    [6, "heartbeat"],
    [1, "drain"],
    [1, "undrain"],
    [1, "window"],
  ],
  [
    [2, "register"],
    [2, "drain"],
    [2, "undrain"],
    [2, "window"],
    [1, "end-window"],
  ],
];
const OF_INSTANCES: Mix = [
  [2, "register", "instance"],
  [1, "heartbeat", "instance"],
  [2, "drain", "instance"],
  [1, "undrain", "instance"],
  [2, "remove", "instance"],
];

export interface Subject {
  readonly id: string;
  readonly service: string;
  readonly region: string;
  /** Two namespaces compete for some ids. The first one registers the id before the faults, if `isEarly`. */
  readonly namespaces: readonly string[];
  readonly isEarly: boolean;
  /** A day, so that no cluster expires during a run. */
  readonly ttlMs: number | undefined;
  readonly mix: Mix;
  readonly calls: Call[];
}

/** A fault that separates the hubs in `away` from the others. A pause or a kill stops them. */
export interface Separation {
  readonly kind: "partition" | "pause" | "kill" | "slowness";
  readonly away: readonly string[];
  readonly start: number;
  readonly end: number;
}

export interface Tally {
  readonly ids: number;
  /** The ids with at least five acknowledged requests, of which two went to different sides of a fault. */
  readonly histories: number;
  readonly calls: Readonly<Record<Answer["outcome"], number>>;
  /** All ids are judged, even those that do not count as a history. */
  readonly wrong: readonly Finding[];
}

export interface Finding {
  readonly id: string;
  readonly kinds: readonly Kind[];
  readonly story: string;
}

/** The fields of the API's answers that the checker needs. */
export interface ClusterBody {
  readonly cluster_id: string;
  readonly hub_id: string;
  readonly namespace: string;
  readonly endpoints: readonly { readonly url: string }[];
  readonly metadata?: unknown;
  readonly state: string;
  readonly reason: string;
  readonly vouched?: boolean;
  readonly draining: boolean;
  readonly maintenance: { readonly starts_at: string; readonly ends_at: string } | null;
}

export interface ClusterPage {
  readonly clusters: readonly ClusterBody[];
  readonly next_cursor: string | null;
}

interface Choice {
  readonly cluster_id: string;
  readonly url: string;
}

export interface RouteBody {
  readonly chosen: Choice;
  readonly alternatives: readonly Choice[];
}

/** All that one hub has answered after the faults. */
export interface Reading {
  readonly hub: string;
  readonly clusters: ReadonlyMap<string, ClusterBody>;
  readonly routes: readonly RouteBody[];
}

export interface WorkloadOptions {
  readonly ids: number;
  readonly prefix: string;
  /** All addresses are paths of this origin. It must answer, because a hub probes a cluster that it adopts. */
  readonly origin: string;
  readonly regions: readonly string[];
  /** Whether instances send requests with If-Match. */
  readonly instances: boolean;
  /** Whether the callers have tokens. Without them, only one namespace may use an id. */
  readonly hasTokens?: boolean;
  /** The time of day at the start. */
  readonly now: number;
}

export class Workload {
  /** Every id and service begins with it. */
  readonly prefix: string;
  readonly subjects: readonly Subject[];
  readonly separations: Separation[] = [];
  readonly #random: Random;
  readonly #now: number;
  readonly #origin: string;
  readonly #agreedAt: number[] = [];
  readonly #wrong = new Map<string, Finding>();
  #drawn = 0;

  constructor(random: Random, { ids, prefix, origin, regions, instances, hasTokens = true, now }: WorkloadOptions) {
    this.prefix = prefix;
    this.#random = random;
    this.#now = now;
    this.#origin = origin;
    this.subjects = Array.from({ length: ids }, (_, index): Subject => {
      const isContested = random.below(5) === 0 && hasTokens;
      const isEarly = random.below(isContested ? 3 : 1) === 0 && random.below(10) > 0;
      const mix = MIXES[random.below(MIXES.length)] as Mix;
      return {
        id: `${prefix}-${index}`,
        service: `${prefix}-service-${Math.floor(index / IDS_PER_SERVICE)}`,
        region: random.pick(regions) as string,
        namespaces: random.sample(NAMESPACES, isContested ? 2 : 1),
        isEarly,
        ttlMs: random.below(2) === 0 ? DAY_MS : undefined,
        mix: instances && random.below(2) === 0 ? [...mix, ...OF_INSTANCES] : mix,
        calls: [],
      };
    });
  }

  get services(): string[] {
    return [...new Set(this.subjects.map(({ service }) => service))];
  }

  first({ id, namespaces: [namespace = ""] }: Subject): Request {
    return this.#release(id, namespace);
  }

  next({ id, namespaces, mix, calls }: Subject): Request {
    const random = this.#random;
    const namespace = random.pick(namespaces) as string;
    const own = calls.filter((call) => call.namespace === namespace);
    const registered = own.filter(({ registration }) => registration !== undefined);
    // Most requests come from the newest instance, and the others from one that may have been replaced.
    const sender = random.below(3) > 0 ? registered.at(-1) : random.pick(registered);
    const last = own.findLast(({ outcome }) => outcome !== "unknown");
    if (!sender || (last?.code === "cluster_unknown" && random.below(4) > 0)) return this.#release(id, namespace);
    const [, kind, by] = random.pick(mix.flatMap((entry) => Array.from({ length: entry[0] }, () => entry))) as Mix[0];
    const { address = "", metadata = "", registration: instance = 0 } = sender;
    if (by === "instance") return { kind, namespace, instance, ...(kind === "register" && { address, metadata }) };
    if (kind === "window") return { kind, namespace, window: this.#now + 2 * DAY_MS + 1_000 * ++this.#drawn };
    if (kind !== "register") return { kind, namespace };
    return random.below(4) === 0 ? { kind, namespace, address, metadata } : this.#release(id, namespace);
  }

  /** The request after the healing. A registration shows whether the drain and window of an absent cluster were kept. */
  last(subject: Subject): Request {
    return this.#random.below(2) === 0 ? this.first(subject) : this.next(subject);
  }

  /** Half of the windows have begun, and the others begin tomorrow. */
  startOf(window: number): number {
    return this.#now + ((window - this.#now) % 2_000 === 0 ? -DAY_MS : DAY_MS);
  }

  /** The next call of each namespace that has registered an id which `reading` shows in another namespace. */
  callsOfLosers(reading: Reading): (readonly [Subject, Request])[] {
    return this.subjects.flatMap((subject) => {
      const holder = reading.clusters.get(subject.id)?.namespace;
      const lost = subject.calls.findLast((call) => call.namespace !== holder && call.registration !== undefined);
      if (holder === undefined || !lost) return [];
      const instance = subject.mix.some(([, , by]) => by === "instance") ? lost.registration : undefined;
      return [[subject, { kind: "heartbeat", namespace: lost.namespace, ...(instance && { instance }) }] as const];
    });
  }

  /** Returns the ids about which the hubs' answers are wrong. */
  judge(readings: readonly Reading[], skewMs: number): Finding[] {
    const clocks: Clocks = { skewMs, agreedAt: this.#agreedAt };
    const routed = readings.map(({ routes }) =>
      Map.groupBy(
        routes.flatMap(({ chosen, alternatives }) => [chosen, ...alternatives]),
        (choice) => choice.cluster_id,
      ),
    );
    return this.subjects.flatMap(({ id, service, calls }) => {
      const views = readings.map(({ hub, clusters }, index): View => {
        const addresses = routed[index]?.get(id)?.map(({ url }) => url) ?? [];
        const cluster = this.#shown(clusters.get(id));
        const serves = (other: Subject): boolean => {
          // ROUTE-9. An adopted cluster stays unconfirmed until its next heartbeat, which this workload may never send.
          if (clusters.get(id)?.vouched && clusters.get(other.id)?.vouched === false) return false;
          const shown = other.service === service && this.#shown(clusters.get(other.id));
          return !!shown && shown.namespace === cluster?.namespace && !shown.draining && !shown.isInWindow;
        };
        const isServiceOut = cluster?.isInWindow === true && !this.subjects.some(serves);
        return { hub, cluster, routed: addresses, ...(isServiceOut && { isServiceOut }) };
      });
      const kinds = check(calls, views, clocks);
      if (kinds.length === 0) return [];
      const body = readings[0]?.clusters.get(id);
      const owner = body ? `\n${body.hub_id} owns it, as ${body.state}: ${body.reason}` : "";
      return [{ id, kinds, story: this.#story(calls, views, clocks) + owner }];
    });
  }

  /** Keeps the findings that have outlasted the time limit. From `now` on, every hub must know the earlier requests. */
  conclude(findings: readonly Finding[], now: number): void {
    for (const finding of findings) if (!this.#wrong.has(finding.id)) this.#wrong.set(finding.id, finding);
    this.#agreedAt.push(now);
  }

  isNew({ id }: Finding): boolean {
    return !this.#wrong.has(id);
  }

  tally(): Tally {
    const calls = { acknowledged: 0, refused: 0, unknown: 0 };
    for (const subject of this.subjects) for (const { outcome } of subject.calls) calls[outcome] += 1;
    const histories = this.subjects.filter((subject) => isHistory(subject.calls, this.separations)).length;
    return { ids: this.subjects.length, histories, calls, wrong: [...this.#wrong.values()] };
  }

  #release(id: string, namespace: string): Request {
    const release = `r${++this.#drawn}`;
    return { kind: "register", namespace, address: `${this.#origin}/${id}/${release}`, metadata: release };
  }

  #shown(body: ClusterBody | undefined): Shown | null {
    if (!body) return null;
    const { namespace, endpoints, draining, maintenance } = body;
    const metadata = body.metadata as { readonly release?: string } | null | undefined;
    return {
      namespace,
      address: endpoints[0]?.url ?? "",
      metadata: metadata === undefined ? undefined : (metadata?.release ?? null),
      draining,
      window: maintenance && Date.parse(maintenance.ends_at),
      isInWindow: maintenance !== null && Date.parse(maintenance.starts_at) < this.#now,
    };
  }

  #story(calls: readonly Call[], views: readonly View[], { skewMs, agreedAt }: Clocks): string {
    const seconds = (time: number): string => ((time - this.#now) / 1_000).toFixed(3).padStart(8);
    const line = (start: number, end: number, text: string): readonly [number, string] => [
      start,
      `${seconds(start)} ${seconds(end)}  ${text}`,
    ];
    const events = [
      ...calls.map(({ start, end, hub, namespace, kind, outcome, metadata, ...rest }) =>
        line(start, end, `${namespace} ${kind} at ${hub}: ${outcome} ${JSON.stringify(rest)}`),
      ),
      ...this.separations.map(({ start, end, kind, away }) => line(start, end, `-- ${kind} of ${away.join(", ")}`)),
      ...agreedAt.map((time) => line(time, time, "-- all hubs know the earlier requests")),
    ];
    const answers = Map.groupBy(views, ({ hub, ...view }) => JSON.stringify(view));
    return [
      ...events.sort(([a], [b]) => a - b).map(([, text]) => text),
      `clocks differ by up to ${skewMs} ms`,
      ...[...answers].map(([view, same]) => `${same.map(({ hub }) => hub).join(", ")}: ${view}`),
    ].join("\n");
  }
}

/**
 * Picks the hub whose coordinates a registration gets, so that lean hubs own clusters too. It depends only on the
 * address, because a repeated registration must have the same definition.
 */
export function hubNextTo<Hub>({ address = "" }: Request, hubs: readonly Hub[]): Hub | undefined {
  return hubs[hash32(address) % hubs.length];
}

/** Turns the status and body of a response into an answer. */
export function answerOf(status: number, body: unknown): Answer {
  const { code, registration, endpoints } = (body ?? {}) as Partial<
    ClusterBody & Pick<Answer, "code" | "registration">
  >;
  if (status >= 400) return { outcome: status < 500 ? "refused" : "unknown", code: code ?? String(status) };
  // Only the answer to a registration says that a registration was made.
  if (endpoints) return { outcome: "acknowledged", shown: endpoints[0]?.url ?? "" };
  return { outcome: "acknowledged", ...(registration !== undefined && { registration }) };
}

/** A stopped hub answers nothing, so its side of the fault is what it acknowledged before or afterwards. */
export function isHistory(calls: readonly Call[], separations: readonly Separation[]): boolean {
  const acknowledged = calls.filter(({ outcome }) => outcome === "acknowledged");
  const spans = ({ kind, away, start, end }: Separation): boolean => {
    const during = acknowledged.filter((call) => start <= call.start && call.end <= end);
    const onFarSide = (kind === "partition" ? during : acknowledged).some(({ hub }) => away.includes(hub));
    return onFarSide && during.some(({ hub }) => !away.includes(hub));
  };
  return acknowledged.length >= LEAST_ACKNOWLEDGED && separations.some(spans);
}

export function describeTallies(tallies: readonly Tally[]): string {
  const sum = (count: (tally: Tally) => number): number => tallies.reduce((total, each) => total + count(each), 0);
  const kinds = Map.groupBy(
    tallies.flatMap(({ wrong }) => wrong.flatMap((finding) => finding.kinds)),
    (kind) => kind,
  );
  const outcomes = (["acknowledged", "refused", "unknown"] as const).map(
    (outcome) => `${sum(({ calls }) => calls[outcome])} ${outcome}`,
  );
  return [
    `${sum(({ histories }) => histories)} histories among ${sum(({ ids }) => ids)} cluster ids; requests: ${outcomes.join(", ")}`,
    `${sum(({ wrong }) => wrong.length)} wrong`,
    ...[...kinds]
      .sort(([, a], [, b]) => b.length - a.length)
      .map(([kind, { length }]) => `  ${kind.padEnd(30)} ${String(length).padStart(6)}`),
  ].join("\n");
}

/** Tells the shortest story of each kind. */
export function describeFindings(findings: readonly Finding[]): string {
  const longestFirst = findings.toSorted((a, b) => b.story.length - a.story.length);
  const byKind = new Map(longestFirst.flatMap((finding) => finding.kinds.map((kind) => [kind, finding] as const)));
  return [...new Set(byKind.values())]
    .map(({ id, kinds, story }) => `${id}: ${kinds.join(", ")}\n${story}`)
    .join("\n\n");
}
