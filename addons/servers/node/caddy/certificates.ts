/** Keeps a current certificate for each host. One server orders it, and the others copy it. */
import { existsSync } from "node:fs";
import { readdir, rm } from "node:fs/promises";
import { join } from "node:path";
import pLimit from "p-limit";
import { delayOf } from "../../../../hub-core/base/time/backoff.ts";
import { makeDirectory, readDisposableJson, writeJson, writeWhole } from "../../../../infra/base/runtime/files.ts";
import { CERTIFICATES, type Certificate, certificateIn, fileOf, OWN, storedPem } from "./store.ts";

export interface Authority {
  /** The reason why an order would fail, or null. */
  obstacle(host: string): Promise<string | null>;
  order(host: string): Promise<string>;
  /** Answers a challenge that this server has caused. */
  answer(host: string, token: string): Promise<string | null>;
}

export type Question = {
  readonly host: string;
} /** `from` is null if the server would not order the certificate now. */ & (
  | { readonly kind: "want"; readonly from: string | null }
  | { readonly kind: "issued"; readonly pem: string }
  | { readonly kind: "challenge"; readonly token: string }
);

/** The answer to "want". */
interface Standing {
  readonly pem: string | null;
  readonly isOrdering: boolean;
  readonly failures: number;
  readonly waitMs: number;
}

export interface CertificatesOptions {
  readonly home: string;
  readonly directory: string;
  readonly authority: Authority;
  readonly hosts: () => readonly string[];
  /** This server's address in the mesh, and those of the others. */
  readonly self: string;
  readonly peers: () => readonly string[];
  readonly ask: (peer: string, question: Question) => Promise<unknown>;
  readonly log: (level: "info" | "warn", message: string) => void;
}

/** The last order that has brought no lasting certificate. */
interface Attempt {
  readonly at: number;
  readonly failures: number;
  readonly waitMs: number;
}

interface Host {
  readonly name: string;
  certificate: Certificate | null;
  /** The user's certificates when they were last compared with this host. */
  own: readonly string[] | null;
  isOwn: boolean;
  phase: "idle" | "asking" | "yielded" | "ordering";
  rounds: number;
  /** On the steady clock. */
  nextAt: number;
  warning: string;
}

const MINUTE_MS = 60_000;
const HOUR_MS = 60 * MINUTE_MS;
/** Let's Encrypt allows 5 failed validations an hour for a host, and 5 certificates a week. */
const RETRY_MS = [15_000, MINUTE_MS, 5 * MINUTE_MS, 15 * MINUTE_MS, ...Array<number>(24).fill(HOUR_MS)];
const LAST_RETRY_MS = 3 * HOUR_MS;
const REISSUE_MS = 48 * HOUR_MS;
/** It allows an account 300 orders in 3 hours. */
const ORDERS_AN_HOUR = 90;
/** Rounds cost the authority nothing. They are frequent at first, because records are usually about to appear. */
const QUICK_ROUNDS = 30;
const ROUNDS = { firstMs: 1_000, longestMs: 30_000 };
const AT_ONCE = 8;
/** Longer than a full queue of orders. */
const WANTED_MS = 20 * MINUTE_MS;

const attemptsFile = (home: string): string => join(home, "attempts.json");

export class HostCertificates {
  readonly #options: CertificatesOptions;
  readonly #hosts = new Map<string, Host>();
  readonly #attempts: Map<string, Attempt>;
  /** The servers that may be ordering a host's certificate. This server may not know the host or those servers yet. */
  readonly #wanted = new Map<string, { readonly by: Set<string>; readonly until: number }>();
  #orderedAt: number[] = [];
  #prunedAt = performance.now();
  #steps = 0;
  readonly #inTurn = pLimit(1);

  static async open(options: CertificatesOptions): Promise<HostCertificates> {
    await makeDirectory(join(options.home, CERTIFICATES));
    return new HostCertificates(options, await readDisposableJson<[string, Attempt][]>(attemptsFile(options.home)));
  }

  private constructor(options: CertificatesOptions, attempts: [string, Attempt][] | null) {
    this.#options = options;
    this.#attempts = new Map(attempts);
  }

  /** The hosts with a certificate that has not expired. */
  get ready(): string[] {
    return this.#options.hosts().filter((name) => (this.#host(name).certificate?.until ?? 0) > Date.now());
  }

  /** Call it every second, without waiting for the last call. `own` has the user's certificates. */
  async step(own: readonly string[]): Promise<void> {
    const now = performance.now();
    const names = new Set(this.#options.hosts());
    for (const [name, { until }] of this.#wanted) if (until < now) this.#wanted.delete(name);
    for (const [name, { phase }] of this.#hosts) if (!names.has(name) && phase === "idle") this.#hosts.delete(name);
    const idle = [...names].map((name) => this.#host(name)).filter(({ phase }) => phase === "idle");
    // One file is checked at each step, because Caddy cannot serve a host whose file was deleted.
    const checked = idle[this.#steps++ % idle.length];
    if (checked && !existsSync(fileOf(this.#options.home, checked.name))) checked.certificate = null;
    const due = idle.filter((host) => host.own !== own || (host.nextAt <= now && this.#isDue(host)));
    const free = Math.max(0, AT_ONCE - (names.size - idle.length));
    const rounds = due.sort((a, b) => a.nextAt - b.nextAt).slice(0, free);
    await Promise.all(rounds.map((host) => this.#round(host, own)));
    if (now > this.#prunedAt + HOUR_MS) await this.#prune().catch(() => undefined);
  }

  /** A removed host keeps its certificate until that is due, so that a rollback needs no order. */
  #prune(): Promise<void> {
    const { home, hosts } = this.#options;
    this.#prunedAt = performance.now();
    return this.#inTurn(async () => {
      const names = new Set(hosts());
      for (const name of await readdir(join(home, CERTIFICATES))) {
        if (names.has(name) || !this.#isDue(this.#host(name))) continue;
        await rm(fileOf(home, name));
        this.#hosts.delete(name);
      }
    });
  }

  /** Answers another server. */
  async answer(question: Question): Promise<Standing | string | null> {
    const { authority, self } = this.#options;
    if (question.kind === "challenge") return authority.answer(question.host, question.token);
    const host = this.#host(question.host);
    if (question.kind === "issued") {
      this.#wanted.delete(host.name);
      await this.#take(host, question.pem);
      return null;
    }
    if (question.from !== null) {
      const by = new Set(this.#wanted.get(host.name)?.by).add(question.from);
      this.#wanted.set(host.name, { by, until: performance.now() + WANTED_MS });
      // Of two servers that ask at the same time, the one with the lower address goes on.
      if (host.phase === "asking" && question.from < self) host.phase = "yielded";
    }
    return {
      pem: host.certificate?.source === OWN ? null : (host.certificate?.pem ?? null),
      isOrdering: host.phase === "asking" || host.phase === "ordering",
      failures: this.#attempts.get(host.name)?.failures ?? 0,
      waitMs: this.#waitMs(host, 1),
    };
  }

  /** Answers a challenge that has reached this server, whichever server has caused it. */
  challenge(host: string, token: string): Promise<string | null> {
    const { authority, ask } = this.#options;
    const others = [...(this.#wanted.get(host)?.by ?? [])].map((peer) => ask(peer, { kind: "challenge", host, token }));
    const answers = [authority.answer(host, token), ...others].map(async (asked) => {
      const answer = await asked;
      if (typeof answer !== "string") throw new Error("this server lacks the challenge");
      return answer;
    });
    return Promise.any(answers).catch(() => null);
  }

  #host(name: string): Host {
    return this.#hosts.getOrInsertComputed(name, () => ({
      name,
      certificate: certificateIn(storedPem(this.#options.home, name), name),
      own: null,
      isOwn: false,
      phase: "idle",
      rounds: 0,
      nextAt: 0,
      warning: "",
    }));
  }

  /** A certificate is renewed in the last third of its life, and after a change of the authority. */
  #isDue({ certificate, isOwn }: Host): boolean {
    if (certificate === null) return true;
    const { source, from, until } = certificate;
    if (isOwn) return Date.now() > until;
    return source !== this.#options.directory || Date.now() > until - (until - from) / 3;
  }

  #waitMs({ name }: Host, factor: number): number {
    const attempt = this.#attempts.get(name);
    // A clock that was set back must not prolong the wait without bound.
    return attempt ? Math.max(0, attempt.waitMs * factor - Math.abs(Date.now() - attempt.at)) : 0;
  }

  async #round(host: Host, own: readonly string[]): Promise<void> {
    host.phase = "asking";
    try {
      host.own = own;
      const fitting = own.flatMap((pem) => certificateIn(pem, host.name) ?? []).find(({ until }) => until > Date.now());
      host.isOwn = false;
      if (fitting) await this.#store(host, fitting);
      host.isOwn = fitting !== undefined;
      if (this.#isDue(host)) await this.#obtain(host);
    } catch (error) {
      const warning = `${host.name} gets no ${host.certificate ? "new " : ""}certificate: ${(error as Error).message}`;
      if (warning !== host.warning) this.#options.log("warn", warning);
      host.warning = warning;
    } finally {
      host.phase = "idle";
      // Without jitter, a server that cannot order might always be ahead of the others.
      const delayMs = delayOf(ROUNDS, Math.max(0, host.rounds++ - QUICK_ROUNDS));
      host.nextAt = performance.now() + delayMs * (0.5 + Math.random());
    }
  }

  async #obtain(host: Host): Promise<void> {
    const { authority, self } = this.#options;
    const { name } = host;
    if (name.startsWith("*."))
      throw new Error("a wildcard needs one of your own in caddy.certificates. Or list the names in the site's hosts");
    // The server that has failed waits longer and does not compete, so that another one tries next.
    if (this.#waitMs(host, 1.5) > 0) host.phase = "yielded";
    const from = host.phase === "asking" ? self : null;
    const others = (await this.#askAll({ kind: "want", host: name, from }, (answer) =>
      this.#take(host, (answer as Standing).pem),
    )) as Standing[];
    if (host.phase === "yielded" || others.some(({ isOrdering, waitMs }) => isOrdering || waitMs > 0)) return;
    if (!this.#isDue(host)) return;
    host.phase = "ordering";
    const obstacle = await authority.obstacle(name);
    if (obstacle !== null) throw new Error(obstacle);
    this.#orderedAt = this.#orderedAt.filter((at) => at > performance.now() - HOUR_MS);
    if (this.#orderedAt.length >= ORDERS_AN_HOUR) throw new Error(`a server orders only ${ORDERS_AN_HOUR} an hour`);
    this.#orderedAt.push(performance.now());
    await this.#order(host, Math.max(this.#attempts.get(name)?.failures ?? 0, ...others.map((each) => each.failures)));
  }

  async #order(host: Host, failures: number): Promise<void> {
    const record = (waitMs: number): Promise<void> =>
      this.#record(host, { at: Date.now(), failures: failures + 1, waitMs });
    const retryMs = RETRY_MS[failures] ?? LAST_RETRY_MS;
    // It is stored first, so that a node that keeps crashing, or has a full disk, does not keep ordering.
    await record(retryMs);
    const pem = await this.#options.authority.order(host.name).catch(async ({ message }: Error) => {
      // Let's Encrypt reports a moment of overload with the same type of error as an exceeded limit.
      const waitMs = /rateLimited(?!.*service busy)/i.test(message) ? LAST_RETRY_MS : retryMs;
      await record(waitMs);
      throw new Error(`${message}. The next attempt waits for at least ${waitMs / 1_000} s`);
    });
    void this.#askAll({ kind: "issued", host: host.name, pem });
    await this.#take(host, pem);
    if (!this.#isDue(host)) return;
    await record(REISSUE_MS);
    throw new Error("the new one seems to be old already. Check this server's clock");
  }

  /** Leaves out the servers that do not answer. `received` does not wait for those. */
  async #askAll(question: Question, received?: (answer: unknown) => Promise<void>): Promise<unknown[]> {
    const { peers, ask } = this.#options;
    const answers = peers().map(async (peer) => {
      const answer = await ask(peer, question).catch(() => null);
      if (answer) await received?.(answer);
      return answer;
    });
    return (await Promise.all(answers)).filter(Boolean);
  }

  async #take(host: Host, pem: string | null): Promise<void> {
    const offered = certificateIn(pem, host.name);
    if (host.isOwn || offered?.source !== this.#options.directory) return;
    await this.#store(host, offered);
    if (this.#attempts.has(host.name) && !this.#isDue(host)) await this.#record(host, null);
  }

  #store(host: Host, next: Certificate): Promise<void> {
    const { home, log } = this.#options;
    return this.#inTurn(async () => {
      const held = host.certificate;
      if (next.source === OWN ? held?.pem === next.pem : held?.source === next.source && held.from >= next.from) return;
      await writeWhole(fileOf(home, host.name), next.pem);
      Object.assign(host, { certificate: next, rounds: 0, warning: "" });
      log("info", `${host.name} has a certificate until ${new Date(next.until).toISOString()}`);
    });
  }

  #record({ name }: Host, attempt: Attempt | null): Promise<void> {
    if (attempt) this.#attempts.set(name, attempt);
    else this.#attempts.delete(name);
    for (const [other, { at }] of this.#attempts) if (Date.now() - at > 2 * REISSUE_MS) this.#attempts.delete(other);
    return this.#inTurn(() => writeJson(attemptsFile(this.#options.home), [...this.#attempts]));
  }
}
