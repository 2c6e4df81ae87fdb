/** The machines around the hubs: application servers, their agents, the receiver of promotions, and site Workers. */

import type { DurationMs } from "../../../hub-core/base/types.ts";
import type { Post } from "../../../hub-core/services/notifications/index.ts";
import type { SimHub } from "../sim-hub.ts";
import type { World } from "../world.ts";
import { runAgent } from "./agent.ts";
import type { Decisions } from "./decisions.ts";
import { SiteWorker } from "./site-worker.ts";
import { applicationOf, NAMESPACE, SERVERS, type Server, serverAt, serverOf, serviceIn } from "./sites-file.ts";

const ROUND_MS: DurationMs = 400;

export class Estate {
  readonly failing = new Set<Server>();
  /** The servers that the operator has tried to drain. */
  readonly drained = new Set<Server>();
  /** True while a fault may hide a healthy primary from the hubs. */
  isDisturbed: () => boolean = () => false;
  isOpen = true;
  /** While this is set, promotions of `db` fail without effect. It collects the servers that were not prepared. */
  unprepared: Server[] | null = null;
  readonly #world: World;
  readonly #decisions: Decisions;
  readonly #workers: readonly SiteWorker[];
  #version = 0;

  constructor(world: World, decisions: Decisions) {
    this.#world = world;
    this.#decisions = decisions;
    const homes = [...new Map(world.hubs.map((hub) => [hub.identity.region, hub])).values()];
    this.#workers = homes.map((home) => new SiteWorker(world, home, decisions));
    for (const [i, server] of SERVERS.queue.entries()) runAgent(world, homes[i % homes.length] as SimHub, server, i);
    const { answerCheck } = world;
    world.answerCheck = (hub, check) => {
      if (!(applicationOf(check.clusterId) in SERVERS)) return answerCheck(hub, check);
      const status = this.failing.has(serverAt(check.url)) ? 503 : 200;
      return { after: 10, outcome: { kind: "answered", status, latencyMs: 10 } };
    };
    world.answerPost = (post) => {
      const status = this.#promote(post) ? 200 : 409;
      return { after: 300, outcome: { kind: "answered", status, retryAfterMs: 0, text: "" } };
    };
    this.#round();
  }

  complaint(): string | null {
    const idle = this.#workers.find(({ unserved }) => unserved.length > 0);
    return idle ? `${idle.name} has no endpoint for ${idle.unserved[0]}` : null;
  }

  /** Reads the newest file from the hubs, because an apply that got no answer may have been committed. */
  readFile(): void {
    for (const hub of this.#world.hubs) {
      const found = this.#world.inspect(hub)?.sitesFile(NAMESPACE);
      if (!found || found.version <= this.#version || !this.isOpen) continue;
      this.#version = found.version;
      this.#decisions.committed(found.declaration);
      const names = found.declaration.services.map(
        ({ name, clusters }) =>
          `${name}: ${clusters.map((each) => `${each.id}=${serverOf(each)} ${each.version ?? ""}`)}`,
      );
      this.#world.note("operator", `has the file ${found.version}`, names.join("; "));
    }
  }

  #round(): void {
    if (!this.isOpen) return;
    const { clock } = this.#world;
    this.readFile();
    const excused = this.isDisturbed() ? [...SERVERS.db, ...SERVERS.queue] : [...this.failing, ...this.drained];
    for (const server of excused) this.#decisions.excuse(server, clock.now);
    for (const worker of this.#workers) worker.round();
    clock.after(ROUND_MS, () => this.#round());
  }

  /** The receiver looks the cluster up in the sites file. */
  #promote({ body }: Post): boolean {
    const { epoch, cluster_id } = (JSON.parse(body) as { data: { epoch: number; cluster_id: string } }).data;
    if (!this.isOpen) return false;
    this.readFile();
    const declared = serviceIn(this.#decisions.file, "db").clusters.find(({ id }) => id === cluster_id);
    const server = declared ? serverOf(declared) : SERVERS.queue.find((id) => id === cluster_id);
    this.#world.note("operator", `sees the promotion of ${cluster_id}`, `${server}, epoch ${epoch}`);
    this.#world.marks.reach(`promotion:${applicationOf(cluster_id)}`);
    if (declared && this.unprepared) {
      if (this.#decisions.failPromotion(serverOf(declared), epoch, this.#world.clock.now))
        this.unprepared.push(serverOf(declared));
      return false;
    }
    return server !== undefined && this.#decisions.promote(server, epoch, this.#world.clock.now);
  }
}
