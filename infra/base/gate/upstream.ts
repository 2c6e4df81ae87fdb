/**
 * One runtime behind the gate, and the queue before it.
 *
 * workerd takes every request that reaches it, so under overload the real queue is in the kernel, where nothing can order
 * or refuse it. The gate therefore lets only a few requests be unread. It cannot count unanswered requests instead,
 * because a long poll or a write without a quorum costs the runtime nothing while it waits.
 */
import { Admission, CATCHES_UP_MS, STANDING_MS, type Ticket } from "../../../hub-core/base/load/admission.ts";
import { costOf, Demand } from "../../../hub-core/base/load/demand.ts";
import { Episodes } from "../../../hub-core/base/load/episodes.ts";
import { GATE_REPORT_PATH, type GateNote } from "../../../hub-core/base/load/gate-note.ts";
import { PRIORITIES, type Priority } from "../../../hub-core/base/load/priorities.ts";
import { Throttles } from "../../../hub-core/base/load/throttles.ts";
import { CF_HEADER } from "../../../hub-core/sites/site-hosts.ts";
import { accepts } from "./accepts.ts";
import { ConnectionPool } from "./connection-pool.ts";

/** In a busy runtime, frames of links wait behind at most this many requests. */
export const MAX_UNREAD = 32;
/** The limit while the runtime waits for the gate, whose own turns are long when it refuses thousands of requests. */
const MAX_UNREAD_IF_IDLE = 256;
const MIN_UNREAD = 4;
/**
 * A request needs several turns of the runtime's event loop, and each turn takes as long as all that it has read. A
 * runtime whose turns take longer than this therefore gets fewer requests at a time.
 */
const TURN_MS = 40;
/** Under light load, long turns come from the runtime's own work, such as catching up. Fewer requests hardly shorten them. */
const IF_LIGHT = { turnMs: 400, minUnread: 8 };
/** Under light load, reads have this limit to themselves, so routes never wait behind links, heartbeats or writes. */
export const MAX_UNREAD_READS = 128;
/** A runtime that has just started reads nothing for a second or two, and then serves this many in a fraction of that. */
const HARMLESS_QUEUE = 128;
/**
 * The edge answers a report after a call of a hub, which waits behind the runtime's backlog. A simpler request would
 * overtake that backlog, and let hundreds of requests pile up.
 */
export const PROBE = reportOf({});

/** How the gate treats one kind of runtime. */
export interface RuntimeKind {
  /** How often a safe request is sent again if its connection closes before the response. */
  readonly repeats: number;
  /**
   * True if the head of a response with a length waits for the start of its body. workerd writes them separately, and a
   * request whose runtime dies in between can be repeated only if the client has got nothing.
   */
  readonly holdsHeads?: boolean;
  /** The request whose answer shows that the runtime has read the earlier ones. */
  readonly probe: string;
  /** The first limit of unread requests. */
  readonly window: number;
  /** Returns the limit after a probe. */
  nextWindow(window: number, isPrompt: boolean, probeMs: number, isLight: boolean): number;
}

/** One repeat covers an idle connection that has just closed. More would help only a request that crashes runtimes. */
const HUBS: RuntimeKind = { repeats: 1, probe: PROBE, window: MAX_UNREAD, nextWindow };

/**
 * Site processes share a socket. A workerd that stops drops the connections that it has just accepted, so each replaced
 * process can lose the same request. They have no links to protect, so visitors may wait in the kernel while one starts.
 */
export const SITE_PROCESSES: RuntimeKind = {
  repeats: 4,
  holdsHeads: true,
  // Without `Host`, it counts as no visit.
  probe: "GET / HTTP/1.1\r\n\r\n",
  window: MAX_UNREAD_IF_IDLE,
  nextWindow: (window) => window,
};

/** The cost of the requests that the runtime may not have read yet. */
interface Unread {
  beforeProbe: number;
  sinceProbe: number;
}

export interface Waiting extends Ticket {
  /** The round of probes in which it was sent, or -1 while it waits. */
  round: number;
  /** The count that includes it, once it was sent. */
  unread?: Unread;
  start(): void;
  /** Must not call the upstream before it returns. */
  refuse(): void;
}

export class Upstream {
  readonly name: string;
  readonly port: number;
  readonly kind: RuntimeKind;
  readonly pool: ConnectionPool;
  /** Result of the front door's last health check: `well` for 200, `ill` for another status, `silent` for no response. */
  seen: "well" | "ill" | "silent" = "ill";
  /** Requests from the front door in flight, excluding event streams and WebSockets, which never finish on their own. */
  inFlight = 0;
  /** The edge would refuse the same requests, at a much higher cost. */
  readonly throttles = new Throttles<Pick<Ticket, "priority" | "flow">>(({ priority, flow }) => `${priority} ${flow}`);
  readonly #demand = new Demand();
  readonly #admission = new Admission<Waiting>({
    intervalMs: (waiting) => (this.#demand.isLight || waiting < HARMLESS_QUEUE ? CATCHES_UP_MS : STANDING_MS),
    hasRoom: (priority) => {
      if (this.#countFor(priority) === this.#lightReads) return true;
      return !this.#isFull && (this.#demand.isLight || accepts.mayStart(this.#resume));
    },
    start: (request) => {
      accepts.started();
      request.round = this.#round;
      request.unread = this.#countFor(request.priority);
      request.unread.sinceProbe += costOf(request.priority);
      request.start();
    },
    refuse: (request) => {
      this.countRefused(request.priority);
      request.refuse();
    },
  });
  readonly #unread: Unread = { beforeProbe: 0, sinceProbe: 0 };
  readonly #lightReads: Unread = { beforeProbe: 0, sinceProbe: 0 };
  #window: number;
  /** Counts the probes. */
  #round = 0;
  #refused: Partial<Record<Priority, number>> = {};
  readonly #episodes = new Episodes();
  #isProbing = false;
  #isReporting = false;
  #isClosed = false;

  constructor(name: string, port: number, kind = HUBS) {
    this.name = name;
    this.port = port;
    this.kind = kind;
    this.#window = kind.window;
    this.pool = new ConnectionPool(port);
  }

  /** Returns true if the request must be refused without being queued. */
  sheds(request: Pick<Ticket, "priority" | "flow">, now: number): boolean {
    this.#demand.arrived(request.priority, now);
    const isThrottled = !this.throttles.admits(request, now);
    if (isThrottled) this.#admission.passedBy(request);
    const isShed = isThrottled || this.#admission.isClosedTo(request, now);
    if (isShed) this.countRefused(request.priority);
    return isShed;
  }

  submit(request: Waiting): void {
    this.#admission.submit(request, performance.now());
    this.#probe();
  }

  /** Call when the response has begun, or when the request has ended without one. */
  release(request: Waiting): void {
    const { round, unread, priority } = request;
    if (!unread) return void this.#admission.cancel(request);
    if (round === this.#round) unread.sinceProbe -= costOf(priority);
    else if (round === this.#round - 1 && this.#isProbing) unread.beforeProbe -= costOf(priority);
    this.#resume();
  }

  /** Call about once a second. */
  sweep(): void {
    this.pool.closeIdle(this.#isClosed ? "all" : "expired");
    this.#resume();
    if (this.#isReporting || this.#isClosed || Object.keys(this.#refused).length === 0) return;
    const gateRefused = this.#refused;
    this.#refused = {};
    this.#isReporting = true;
    this.#ask(reportOf(gateRefused), (isAnswered) => {
      this.#isReporting = false;
      if (isAnswered) return;
      for (const priority of PRIORITIES) if (gateRefused[priority]) this.countRefused(priority, gateRefused[priority]);
    });
  }

  /** Refuses the requests that wait. Those that the runtime has may finish. */
  close(): void {
    this.#isClosed = true;
    this.#admission.clear();
    this.pool.closeIdle("all");
  }

  get isClosed(): boolean {
    return this.#isClosed;
  }

  /** Adds requests to the next report of refusals, from which the runtime's metrics and status know of them. */
  countRefused(priority: Priority, requests = 1): void {
    this.#refused[priority] = (this.#refused[priority] ?? 0) + requests;
    // The edge logs the report too, but a runtime that stands still never reads it.
    if (!this.#isClosed && this.#episodes.begins(performance.now()))
      console.error(`overloaded: the gate refuses requests for ${this.name} (class ${priority})`);
  }

  #countFor(priority: Priority): Unread {
    const reads = this.#lightReads;
    const isLightRead = priority === "read" && this.#demand.isLight;
    return isLightRead && reads.beforeProbe + reads.sinceProbe < MAX_UNREAD_READS ? reads : this.#unread;
  }

  get #isFull(): boolean {
    return this.#unread.beforeProbe + this.#unread.sinceProbe >= this.#window;
  }

  readonly #resume = (): void => {
    this.#admission.resume(performance.now());
    this.#probe();
  };

  /** The runtime starts requests in the order of their arrival, so it has started all that were sent before a probe. */
  #probe(): void {
    if (this.#isProbing || this.#admission.waiting === 0 || !this.#isFull) return;
    this.#isProbing = true;
    this.#round += 1;
    for (const unread of [this.#unread, this.#lightReads]) {
      unread.beforeProbe = unread.sinceProbe;
      unread.sinceProbe = 0;
    }
    const sentAt = performance.now();
    // An answer that is there in the gate's next turn has taken the gate's time, and not the runtime's.
    let isPrompt = true;
    setImmediate(setImmediate, () => {
      isPrompt = false;
    });
    this.#ask(this.kind.probe, () => {
      this.#window = this.kind.nextWindow(this.#window, isPrompt, performance.now() - sentAt, this.#demand.isLight);
      this.#isProbing = false;
      this.#unread.beforeProbe = 0;
      this.#lightReads.beforeProbe = 0;
      this.#resume();
    });
  }

  /** Sends a request of the gate itself, and calls `done` after its response or its failure. */
  #ask(request: string, done: (isAnswered: boolean) => void): void {
    const ignore = (): void => undefined;
    const end = (isAnswered: boolean): void => {
      connection.user = null;
      if (isAnswered && connection.reader.keepAlive) this.pool.keep(connection);
      else connection.socket.destroy();
      done(isAnswered);
    };
    const received = (bytes: Buffer): void => {
      try {
        if (connection.reader.read(bytes, { head: ignore, body: ignore })) end(true);
      } catch {
        end(false);
      }
    };
    const connection = this.pool.take({ drained: ignore, received, closed: () => end(false) }, true);
    connection.reader.hasNoBody = false;
    connection.socket.write(request, "latin1");
  }
}

function reportOf(gateRefused: NonNullable<GateNote["gateRefused"]>): string {
  const cf = JSON.stringify({ gateRefused } satisfies GateNote);
  return `GET ${GATE_REPORT_PATH} HTTP/1.1\r\nHost: localhost\r\nUser-Agent: mpreg\r\n${CF_HEADER}: ${cf}\r\n\r\n`;
}

export function nextWindow(window: number, isPrompt: boolean, probeMs: number, isLight: boolean): number {
  if (isLight)
    return Math.min(MAX_UNREAD, Math.max(IF_LIGHT.minUnread, window * (probeMs > IF_LIGHT.turnMs ? 0.75 : 2)));
  if (isPrompt) return Math.min(MAX_UNREAD_IF_IDLE, window * 1.25);
  if (probeMs > TURN_MS || window > MAX_UNREAD) return Math.max(MIN_UNREAD, window * 0.75);
  return Math.min(MAX_UNREAD, window * 1.25);
}
