/** The services that were registered at this agent. The agent is their source of truth, and the catalog follows it. */
import { reasonOf } from "../../../client/errors.ts";
import type { AgentContext } from "../../../infra/agent/part.ts";
import { readJson, writeJson } from "../../../infra/base/runtime/files.ts";
import {
  type Check,
  ConsulError,
  clusterIdOf,
  type Origin,
  type Publication,
  publicationOf,
  type Service,
} from "../formats/index.ts";
import { CheckRunner } from "./check-runner.ts";
import { Publisher, TTL_MS } from "./publisher.ts";
import type { Result } from "./run-probe.ts";
import type { Upstream } from "./upstream.ts";

export const MAX_LOCAL_SERVICES = 1_000;

export interface LocalServicesOptions {
  readonly context: AgentContext;
  readonly upstream: Upstream;
  readonly origin: Origin;
  /** Keeps the registrations across restarts, because most services register only once. */
  readonly file: string;
}

export class LocalServices {
  readonly #o: LocalServicesOptions;
  readonly #services = new Map<string, Service>();
  readonly #runners = new Map<string, Map<string, CheckRunner>>();
  /** A publisher outlives its service until the catalog has confirmed the removal. */
  readonly #publishers = new Map<string, Publisher>();
  #nodeChecks: readonly Check[] = [];
  #stored: Promise<void> = Promise.resolve();

  constructor(options: LocalServicesOptions) {
    this.#o = options;
  }

  get all(): readonly Service[] {
    return [...this.#services.values()];
  }

  get nodeChecks(): readonly Check[] {
    return this.#nodeChecks;
  }

  /** The node's own checks have a file beside that of the services. */
  get #nodeFile(): string {
    return `${this.#o.file}.node`;
  }

  async restore(): Promise<void> {
    this.#nodeChecks = (await readJson<Check[]>(this.#nodeFile)) ?? [];
    for (const service of (await readJson<Service[]>(this.#o.file)) ?? []) {
      this.#set(service).catch((error: unknown) =>
        this.#o.context.log("refused", `${service.id} was not restored: ${reasonOf(error)}`),
      );
    }
  }

  /**
   * Adds or updates a service, even while no edge is reachable. If the federation refuses the service, the change is
   * undone.
   */
  async save(service: Service, renewed?: string): Promise<void> {
    const before = this.#services.get(service.id);
    if (!before && this.#services.size >= MAX_LOCAL_SERVICES)
      throw new ConsulError(
        507,
        `An agent may have ${MAX_LOCAL_SERVICES} services. Deregister some, or start another agent.`,
      );
    const refusal = await this.#set(service, renewed);
    if (renewed !== undefined) return;
    if (refusal) {
      await (before ? this.#set(before) : this.#unset(service.id));
      throw refusal;
    }
    if (!before) this.#o.context.log("registered", `${service.id} is registered`, { service: service.id });
    await this.#store();
  }

  async remove(id: string): Promise<void> {
    if (this.#services.has(id)) this.#o.context.log("left", `${id} is deregistered`, { service: id });
    await Promise.all([this.#unset(id), this.#store()]);
  }

  /** Begins or ends the node's maintenance. It also covers later registrations, and lasts through a restart. */
  async setNodeChecks(checks: readonly Check[]): Promise<void> {
    // These come first, so that nothing changes if one of them is too large.
    const publications = this.all.map((service) => [service.id, this.#publicationOf(service, checks)] as const);
    this.#nodeChecks = checks;
    this.#o.context.log("maintenance", `the node's maintenance ${checks.length > 0 ? "begins" : "ends"}`);
    const published = publications.map(([id, publication]) => this.#publisherOf(id).set(publication));
    const [, ...refusals] = await Promise.all([this.#write(this.#nodeFile, checks), ...published]);
    const refusal = refusals.find(Boolean);
    if (refusal) throw refusal;
  }

  /** Removes the services from the catalog, but not from the file. */
  async close(): Promise<void> {
    await Promise.all([this.#stored, ...this.all.map(({ id }) => this.#unset(id))]);
  }

  async #set(service: Service, renewed?: string): Promise<ConsulError | null> {
    const publication = this.#publicationOf(service, this.#nodeChecks);
    const before = this.#services.get(service.id);
    this.#services.set(service.id, service);
    this.#runChecks(service, renewed);
    // Do not publish if only a check's output text has changed, because that can happen on every run.
    if (before && withoutOutput(before) === withoutOutput(service)) return null;
    return this.#publisherOf(service.id).set(publication);
  }

  #publicationOf(service: Service, nodeChecks: readonly Check[]): Publication {
    const { context, origin } = this.#o;
    const { registration, heartbeat } = publicationOf(
      { ...service, checks: [...service.checks, ...nodeChecks] },
      origin,
    );
    return {
      registration: { ...registration, ttl_ms: TTL_MS, coordinates: context.coordinates ?? undefined },
      heartbeat,
    };
  }

  async #unset(id: string): Promise<void> {
    for (const runner of this.#runners.get(id)?.values() ?? []) runner.stop();
    this.#runners.delete(id);
    this.#services.delete(id);
    await this.#publishers.get(id)?.set(null);
    for (const [each, publisher] of this.#publishers) if (publisher.isWithdrawn) this.#publishers.delete(each);
  }

  #publisherOf(id: string): Publisher {
    const { context, upstream, origin } = this.#o;
    return this.#publishers.getOrInsertComputed(id, () => new Publisher(clusterIdOf(origin, id), upstream, context));
  }

  #runChecks({ id, checks }: Service, renewed: string | undefined): void {
    const before = this.#runners.get(id);
    const runners = new Map<string, CheckRunner>();
    for (const check of checks) {
      const runner =
        before?.get(check.id) ??
        new CheckRunner({
          onResult: (result) => this.#record(id, check.id, result),
          onAbandoned: () => void this.remove(id),
        });
      runner.follow(check, check.id === renewed);
      runners.set(check.id, runner);
    }
    for (const [checkId, runner] of before ?? []) if (!runners.has(checkId)) runner.stop();
    this.#runners.set(id, runners);
  }

  #record(id: string, checkId: string, result: Result): void {
    const service = this.#services.get(id) as Service;
    if (service.checks.some((check) => check.id === checkId && check.status !== result.status)) {
      const fields = { service: id, healthy: result.status !== "critical" };
      this.#o.context.log("service", `${checkId} is ${result.status} (${result.output})`, fields);
    }
    void this.#set({
      ...service,
      checks: service.checks.map((check) => (check.id === checkId ? { ...check, ...result } : check)),
    });
  }

  /** Saves the services to the file. Checks are saved as critical, so that they must pass again after a restart. */
  #store(): Promise<void> {
    const { file, context } = this.#o;
    // During a shutdown the services are no longer in memory.
    if (context.stop.aborted) return this.#stored;
    const services = this.all.map((service) => {
      return { ...service, checks: service.checks.map((check) => ({ ...check, status: "critical", output: "" })) };
    });
    return this.#write(file, services);
  }

  #write(file: string, value: readonly object[]): Promise<void> {
    this.#stored = this.#stored
      .then(() => writeJson(file, value))
      .catch((error: unknown) =>
        this.#o.context.log("not_stored", `a restart will lose this change: ${reasonOf(error)}`),
      );
    return this.#stored;
  }
}

function withoutOutput(service: Service): string {
  return JSON.stringify({ ...service, checks: service.checks.map((check) => ({ ...check, output: "" })) });
}
