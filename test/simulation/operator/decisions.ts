/**
 * The simulator's own record of what the operator has decided, in terms of physical servers. It judges every request
 * and promotion, and uses none of the rules by which the hubs judge a change.
 */
import type { DurationMs, Millis } from "../../../hub-core/base/types.ts";
import type { Declaration } from "../../../hub-core/services/declaration/declaration.ts";
import { Violation } from "../failure.ts";
import { type Application, applicationOf, type Server, serverOf, serviceIn, versionsIn } from "./sites-file.ts";

/** A server of `web`, as the catalog of a site Worker showed it. */
export interface Offer {
  readonly server: Server;
  readonly version: string;
  /** False if it is unhealthy, or if a canary whose end the operator may not have seen gives it no clients. */
  readonly isAvailable: boolean;
}

/** Canaries and drains spread by gossip. They bind the catalogs that are fetched after every hub has shown them. */
interface Binding {
  readonly kind: "stopped" | "replaced" | "drained";
  readonly since: Millis;
}

/** Covers an agent's longest pause, its time to live, and the failover that follows. */
const CAUSE_LASTS_MS: DurationMs = 60_000;

export class Decisions {
  /** The newest file that any hub has committed. */
  file: Declaration;
  /** The hosts that the operator has asked to remove. */
  readonly abandoned = new Set<string>();
  /** By version or by server. */
  readonly closed = new Map<string, Binding>();
  /** When the operator last asked to promote each server. */
  readonly wanted = new Map<Server, Millis>();
  readonly #primaries = new Map<Application, { server: Server; epoch: number }>([
    ["db", { server: "db-1", epoch: 0 }],
    ["queue", { server: "queue-1", epoch: 0 }],
  ]);
  /** When each server last gave the hubs a reason to replace it. */
  readonly #causes = new Map<Server, Millis>();

  constructor(file: Declaration) {
    this.file = file;
  }

  /** A file that puts a replaced version on a server, or leaves no other, asks for that version. No file lifts a stop. */
  committed(file: Declaration): void {
    const before = new Map(serviceIn(this.file, "web").clusters.map((each) => [serverOf(each), each.version]));
    this.file = file;
    for (const each of serviceIn(file, "web").clusters) {
      const version = each.version as string;
      if (before.get(serverOf(each)) !== version) this.lift("replaced", [version]);
      before.delete(serverOf(each));
    }
    for (const removed of before.keys()) this.closed.delete(removed);
    if (this.openVersions.length === 0) this.lift("replaced", versionsIn(file));
  }

  /** Gives up the present hosts that `file` lacks. */
  moveVisitorsTo(file: Declaration): void {
    const kept = file.sites.flatMap(({ hosts }) => hosts);
    for (const host of this.file.sites.flatMap(({ hosts }) => hosts))
      if (!kept.includes(host)) this.abandoned.add(host);
  }

  close(subject: string, kind: Binding["kind"], since: Millis): void {
    if (!this.closed.has(subject)) this.closed.set(subject, { kind, since });
  }

  lift(kind: Binding["kind"], subjects: Iterable<string> = this.closed.keys()): void {
    for (const subject of subjects) if (this.closed.get(subject)?.kind === kind) this.closed.delete(subject);
  }

  get openVersions(): string[] {
    return versionsIn(this.file).filter((version) => !this.closed.has(version));
  }

  excuse(server: Server, now: Millis): void {
    this.#causes.set(server, now);
  }

  /** Returns false for an outdated epoch, which a careful receiver refuses. */
  promote(server: Server, epoch: number, now: Millis): boolean {
    const primary = this.#primaryOf(server);
    if (epoch < primary.epoch) return false;
    if (server !== primary.server) {
      const event = `${server} was promoted in the epoch ${epoch}`;
      if (epoch === primary.epoch) throw new Violation("epoch-rises", `${event}, which belongs to ${primary.server}`);
      if (now - Math.max(this.#causes.get(primary.server) ?? 0, this.wanted.get(server) ?? 0) > CAUSE_LASTS_MS)
        throw new Violation("promotion-has-a-cause", `${event}, although ${primary.server} was healthy all the time`);
      this.wanted.delete(server);
    }
    Object.assign(primary, { server, epoch });
    return true;
  }

  /** Returns false if the epoch has already begun. Otherwise the hubs have a reason to try again. */
  failPromotion(server: Server, epoch: number, now: Millis): boolean {
    if (epoch <= this.#primaryOf(server).epoch) return false;
    this.wanted.set(server, now);
    return true;
  }

  judgeWrite(sender: string, server: Server, epoch: number): void {
    const primary = this.#primaryOf(server);
    const event = `${sender} sent a request to ${server} in the epoch ${epoch}`;
    if (server !== primary.server)
      throw new Violation(
        "only-the-primary",
        `${event}, but ${primary.server} is the primary (epoch ${primary.epoch})`,
      );
    if (epoch < primary.epoch) throw new Violation("epoch-rises", `${event}, after the epoch ${primary.epoch}`);
    primary.epoch = epoch;
  }

  /** No visitor gets a stopped or replaced version while another is available. */
  judgeVisit(sender: string, { server, version }: Offer, offers: readonly Offer[], fetchedAt: Millis): void {
    const drain = this.closed.get(server);
    const verdict = this.closed.get(version);
    const event = `${sender} sent a visitor to ${server}`;
    if (drain && drain.since < fetchedAt) throw new Violation("drain-stands", `${event}, which is drained`);
    const better = offers.find((each) => each.isAvailable && !this.closed.has(each.version));
    if (verdict && verdict.since < fetchedAt && better) {
      const detail = `${event} with the ${verdict.kind} version ${version}, although ${better.server} has ${better.version}`;
      throw new Violation("version-stays-out", detail);
    }
  }

  #primaryOf(server: Server): { server: Server; epoch: number } {
    return this.#primaries.get(applicationOf(server)) as { server: Server; epoch: number };
  }
}
