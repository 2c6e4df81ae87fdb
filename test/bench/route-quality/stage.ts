/** A running federation of a shipped topology, with its network and its clusters. The judge uses only its public interfaces. */
import { execFile, spawn } from "node:child_process";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { promisify } from "node:util";
import { parse, stringify } from "yaml";
import { until } from "../../planet/local-planet.ts";
import { addressOf, FIRST } from "./addresses.ts";
import { type Behaviour, CLUSTER_PORT, Clusters, HEALTH_PATH } from "./clusters.ts";
import { dice } from "./dice.ts";
import { type Answers, type Exam, keyOf, NO_CLUSTER, type Question, questionsOf } from "./exam.ts";
import { send, slowly } from "./http.ts";
import type { Layout } from "./layout.ts";
import { withOutposts } from "./matrix.ts";
import { environmentOf, Network, type Party } from "./network.ts";
import { hintedDataCentre, indexOfNearest, nearestDataCentre, type Place } from "./places.ts";
import { type Product, writeWorker } from "./product.ts";

/** The input of a scenario's process. */
export interface Job {
  readonly scenario: string;
  readonly exam: Exam;
  /** The answers of the map alone. */
  readonly map: Answers;
  readonly product: Product;
  readonly seed: number;
  readonly isQuick: boolean;
  /** The folder with the compiled programs. */
  readonly tools: string;
  readonly directory: string;
}

export type Way = "agent" | "client" | "local-client" | "edge";

export interface Caller extends Party {
  readonly way: Way;
  /** The place that the caller is configured with, if that is not where it runs. */
  readonly claims?: number;
}

export interface Setting {
  /** `one-region` is the first region of `three-regions`. It has no link to another place that it could measure. */
  readonly topology?: "three-regions" | "planet" | "one-region";
  /** Runs the hubs where their location hint could lead, instead of at their declared place. */
  readonly followsHints?: boolean;
  /** By default a cluster has no check. */
  readonly behaviour?: (place: number) => Behaviour;
  /** Adds a second cluster to each place, for another service, whose health page takes this long. */
  readonly neighbourPageMs?: number;
  readonly jitterMs?: number;
  /** A region that gets no clusters and no callers. */
  readonly unused?: string;
  readonly callers?: readonly Caller[];
  /** Each caller is an agent that registers the cluster of its place, and keeps a socket to a hub. */
  readonly callersRegister?: boolean;
}

export interface Region {
  readonly id: string;
  readonly party: number;
  readonly port: number;
  /** The index of the hubs' true place in the network. */
  readonly place: number;
  readonly declared: Omit<Place, "name">;
}

interface Topology {
  readonly regions: { id: string; coordinates: Region["declared"]; location_hint: string }[];
  readonly hubs: unknown[];
  readonly security: object;
}

interface Decision {
  readonly chosen: { readonly cluster_id: string };
  readonly selection: { readonly by: string; readonly equals?: { readonly clusters: readonly string[] } };
}

const PORT = 8_080;
const READY_WITHIN_MS = 180_000;

export const serviceName = (service: number): string => `service-${service}`;

export class Stage {
  readonly job: Job;
  readonly callers: readonly Caller[];
  readonly regions: readonly Region[];
  readonly network: Network;
  readonly clusters: Clusters;
  readonly #used: readonly Region[];
  readonly #behaviours = new Map<number, Behaviour>();
  readonly #setting: Setting;
  viewerToken = "";

  constructor(job: Job, setting: Setting) {
    const { places } = job.exam.matrix;
    const topology = topologyOf(job.product, setting.topology ?? "three-regions");
    const centres = topology.regions.map(({ coordinates, location_hint }) =>
      setting.followsHints ? hintedDataCentre(location_hint) : nearestDataCentre(coordinates),
    );
    this.job = job;
    this.callers = setting.callers ?? [];
    this.#setting = setting;
    this.regions = topology.regions.map(({ id, coordinates }, at) => ({
      ...{ id, declared: coordinates },
      ...{ party: FIRST.region + at, port: PORT + 1 + at, place: places.length + at },
    }));
    this.#used = this.regions.filter(({ id }) => id !== setting.unused);

    const parties = new Map<number, Party>([[FIRST.judge, { place: 0 }]]);
    const addCluster = (party: number, place: number, behaviour: Behaviour): void => {
      this.#behaviours.set(party, behaviour);
      parties.set(party, { place, hasCdn: behaviour.cdn !== undefined });
    };
    for (const place of places.keys()) {
      addCluster(FIRST.cluster + place, place, setting.behaviour?.(place) ?? { pageMs: null });
      if (setting.neighbourPageMs) addCluster(FIRST.neighbour + place, place, { pageMs: setting.neighbourPageMs });
    }
    for (const { party, place } of this.regions) parties.set(party, { place });
    for (const [at, caller] of this.callers.entries())
      parties.set(FIRST.caller + at, caller).set(FIRST.edge + at, { place: caller.place });
    this.network = new Network(withOutposts(job.exam.matrix, centres), parties, job.tools, job.directory);
    this.clusters = new Clusters(this.#behaviours, this.network, dice(job.seed, "work"));

    const callersAt = this.callers.map(({ place }) => this.placeOf(place));
    const layout: Layout = {
      regions: Object.fromEntries(this.regions.map((at) => [at.id, { party: at.party, url: urlOf(at) }])),
      dataCentres: Object.fromEntries([
        ...centres.map(({ name }, at) => [FIRST.region + at, name]),
        ...callersAt.map((place, at) => [FIRST.edge + at, nearestDataCentre(place).name]),
      ]),
      callers: Object.fromEntries(callersAt.map((place, at) => [FIRST.caller + at, place])),
    };
    writeWorker(join(job.directory, "worker.mjs"), job.tools, layout);
    writeFileSync(join(job.directory, "federation.yaml"), stringify(topology));
  }

  /** Returns when every edge offers every cluster. */
  async start(): Promise<void> {
    await this.clusters.listen();
    await this.network.verify(FIRST.judge, FIRST.cluster + 1, CLUSTER_PORT);
    this.network.jitter(this.#setting.jitterMs ?? 0);
    const files = ["--topology", "federation.yaml", "--worker", join(this.job.directory, "worker.mjs")];
    await this.mpreg("start", "--detach", "--port", String(PORT), "--site-processes", "0", ...files);
    const { tokens } = JSON.parse(readFileSync(join(this.job.directory, ".mpreg/federation.json"), "utf8"));
    const { operator, viewer } = tokens as { operator: string; viewer: string };
    this.viewerToken = viewer;
    const registered = await Promise.all([...this.#behaviours].map((entry) => this.#register(operator, ...entry)));
    const count = registered.filter(Boolean).length;
    for (const { id, port } of this.#used) {
      await until(`${id} is ready`, slowly(READY_WITHIN_MS), async () => {
        const { status, text } = await send(`http://127.0.0.1:${port}/api/clusters?limit=500`, viewer);
        if (status !== 200) throw new Error(`${id} does not list the clusters: ${text}`);
        const { clusters } = JSON.parse(text) as { clusters: { state: string }[] };
        const healthy = clusters.filter(({ state }) => state === "passing").length;
        if (healthy === count) return true;
        throw new Error(`${id} lists ${healthy} of ${count} clusters as healthy`);
      });
    }
  }

  async mpreg(...words: string[]): Promise<string> {
    const { product, directory } = this.job;
    return (await promisify(execFile)(process.execPath, [product.command, ...words], { cwd: directory })).stdout.trim();
  }

  /** Runs a program of Node in the place of the caller with this index, until the scenario ends. */
  launch(caller: number, words: readonly string[], token: string): void {
    const { tools, directory } = this.job;
    const env = { ...process.env, ...environmentOf(tools, FIRST.caller + caller), MPREG_TOKEN: token };
    // Linux may share the cores by session. In the judge's session, the callers would delay the clusters' answers.
    spawn(process.execPath, words, { cwd: directory, env, stdio: "inherit", detached: true }).on("exit", (code) => {
      throw new Error(`${words.join(" ")} has ended with the status ${code}`);
    });
  }

  placeOf(place: number): Place {
    return this.job.exam.matrix.places[place] as Place;
  }

  /** The region that a user would choose for this place. */
  regionNear(place: number): Region {
    const declared = this.#used.map((region) => region.declared);
    return this.#used[indexOfNearest(declared, this.placeOf(place))] as Region;
  }

  /** The address at which a caller reaches the data centre in its place. */
  edgeOf(at: number): string {
    const { place, claims = place } = this.callers[at] as Caller;
    return urlOf(this.regionNear(claims), FIRST.edge + at, FIRST.caller + at);
  }

  /** Asks `edge`, or else the edge of the nearest region. Questions are no traffic, so they teach the federation nothing. */
  async ask(
    questions: readonly Question[] = questionsOf(this.job.exam),
    sticky?: string,
    edge?: string,
  ): Promise<Answers> {
    const answers: Record<string, number[]> = {};
    const open = questions.values();
    const askInTurn = async (): Promise<void> => {
      for (const question of open) {
        const decision = await this.#route(question, sticky, edge);
        answers[keyOf(question)] = decision ? choicesOf(decision) : [NO_CLUSTER];
      }
    };
    await Promise.all([askInTurn(), askInTurn()]);
    return answers;
  }

  /** Null if the edge has no cluster. Other errors say nothing about the choice, so the question is repeated. */
  async #route({ place, service }: Question, sticky?: string, edge?: string): Promise<Decision | null> {
    const { latitude, longitude } = this.placeOf(place);
    const query = `service=${serviceName(service)}&lat=${latitude}&lon=${longitude}${sticky ? `&sticky=${sticky}` : ""}`;
    let decision: Decision | null = null;
    await until("a route is answered", slowly(30_000), async () => {
      const url = `${edge ?? `http://127.0.0.1:${this.regionNear(place).port}`}/api/route?${query}`;
      const { status, text } = await send(url, this.viewerToken);
      if (status === 200) decision = JSON.parse(text) as Decision;
      if (status === 200 || text.includes("no_eligible_cluster")) return true;
      throw new Error(`${url} answers ${status} ${text}`);
    });
    return decision;
  }

  /** Returns false for a cluster that no service has drawn. */
  async #register(token: string, party: number, { pageMs }: Behaviour): Promise<boolean> {
    const isNeighbour = party >= FIRST.neighbour;
    const place = party - (isNeighbour ? FIRST.neighbour : FIRST.cluster);
    const own = this.job.exam.services.flatMap((clusters, at) => (clusters.includes(place) ? [serviceName(at)] : []));
    const services = isNeighbour ? ["reports"] : own;
    if (services.length === 0) return false;
    const { latitude, longitude } = this.placeOf(place);
    const region = this.regionNear(place);
    const url = `http://${addressOf(party)}:${CLUSTER_PORT}`;
    const agent = this.callers.findIndex((caller) => caller.place === place);
    if (this.#setting.callersRegister && agent >= 0) {
      const file = `cluster-${party}.yaml`;
      const cluster = { id: `cluster-${party}`, coordinates: { latitude, longitude }, endpoints: [url] };
      const offers = services.map((name) => ({ name }));
      writeFileSync(join(this.job.directory, file), stringify({ cluster, services: offers, edges: [urlOf(region)] }));
      const own = await this.mpreg("token", "issue", "--role", "agent", "--cluster", cluster.id);
      this.launch(agent, [this.job.product.command, "agent", "--config", file], own);
      return true;
    }
    const check = { url: url + HEALTH_PATH, timeout_ms: 5_000, ...(this.job.isQuick && { interval_ms: 5_000 }) };
    const cluster = {
      cluster_id: `cluster-${party}`,
      region: region.id,
      coordinates: { latitude, longitude },
      endpoints: [{ url }],
      services: services.map((name) => ({ name })),
      ...(isNeighbour && place % 2 === 0 && { namespace: "finance" }),
      ...(pageMs !== null && { health_check: check }),
    };
    await until("the cluster is registered", slowly(60_000), async () => {
      const { status, text } = await send(`http://127.0.0.1:${region.port}/api/clusters`, token, cluster);
      if (status === 200 || status === 201) return true;
      throw new Error(`a registration gets ${status} ${text}`);
    });
    return true;
  }
}

/** A choice that was drawn among equals stands for all of them. That removes the draw's noise from the figures. */
function choicesOf({ chosen, selection }: Decision): number[] {
  const ids = (selection.by === "spread" && selection.equals?.clusters) || [chosen.cluster_id];
  return ids.map((id) => Number(id.split("-")[1]) - FIRST.cluster);
}

/** The published address of a region, or of the edge `party` that serves it from another data centre. */
export function urlOf(region: Region, party = region.party, source = 0): string {
  return `http://${addressOf(party, source)}:${region.port}`;
}

/** The product's own file, without its emulated clusters and its table of latencies. The clusters here have private addresses. */
function topologyOf({ root }: Product, name: NonNullable<Setting["topology"]>): Topology {
  const file = join(root, "infra/topologies", name === "planet" ? "planet.yaml" : "three-regions.yaml");
  const { clusters: _, latency: __, ...shipped } = parse(readFileSync(file, "utf8"));
  return {
    ...shipped,
    ...(name === "one-region" && { regions: shipped.regions.slice(0, 1), hubs: shipped.hubs.slice(0, 2) }),
    proxy: { ...shipped.proxy, private_endpoints: true },
    // As in production. A planet would otherwise open the other paths too.
    security: { ...shipped.security, authorization: { open: ["/health", "/openapi.json"] } },
  };
}
