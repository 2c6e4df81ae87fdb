/** Runs programs as processes that can be paused and killed, and connects their WebSockets to the hubs' agent sessions. */
import { AsyncLocalStorage } from "node:async_hooks";
import { type AgentAct, AgentSessions } from "../../../hub-core/catalog/registry/index.ts";
import type { SimHub } from "../sim-hub.ts";
import type { World } from "../world.ts";
import type { EventLoop } from "./event-loop.ts";
import type { Internet } from "./internet.ts";

const ONE_WAY_MS = 10;
const running = new AsyncLocalStorage<Process>();

export class Process {
  state: "running" | "paused" | "dead" = "running";
  /** False while the machine's firewall blocks WebSockets, so that only HTTP works. */
  hasSockets = true;
  readonly sockets = new Set<{ break(): void }>();
  readonly #held: (() => void)[] = [];

  run<T>(program: () => T): T {
    return running.run(this, program);
  }

  /** Passes an event from outside to the program, as soon as that runs. */
  deliver(event: () => void): void {
    if (this.state === "running") event();
    else if (this.state === "paused") this.#held.push(event);
  }

  resume(): void {
    if (this.state === "paused") this.state = "running";
    for (const event of this.#held.splice(0)) this.deliver(event);
  }

  kill(): void {
    this.state = "dead";
    this.disconnect();
  }

  disconnect(): void {
    for (const socket of this.sockets) socket.break();
  }
}

interface Link {
  readonly hubs: readonly SimHub[];
  receive(text: string): void;
  break(code?: number): void;
}

export class Machines {
  readonly #world: World;
  readonly #internet: Internet;
  readonly #sessions = new Map<SimHub, AgentSessions>();
  readonly #links = new Map<number, Link>();
  #lastAgent = 0;

  constructor(world: World, loop: EventLoop, internet: Internet) {
    this.#world = world;
    this.#internet = internet;
    world.recallAgent = (hub, id) => this.#perform(hub, this.#sessions.get(hub)?.recalled(id) ?? []);
    const { setTimeout: later, fetch: send } = globalThis;
    const open = (url: string): EventTarget => this.#open(new URL(url));
    loop.replace(globalThis, {
      setTimeout: (run: () => void, ms: number) => {
        const process = running.getStore();
        const bound = AsyncLocalStorage.bind(run);
        return later(() => (process ? process.deliver(bound) : run()), ms);
      },
      fetch: (url: string, init: RequestInit) => {
        const process = running.getStore();
        // The edge that handles the request is not part of the process.
        const answer = running.exit(() => send(url, init));
        return process ? answer.finally(() => new Promise<void>((go) => process.deliver(go))) : answer;
      },
      WebSocket: function WebSocket(url: string) {
        return open(url);
      },
    });
  }

  /** Breaks the sockets that end at this hub or pass through its edge. */
  lose(hub: SimHub): void {
    this.#world.kill(hub, "process");
    for (const link of this.#links.values()) if (link.hubs.includes(hub)) link.break();
  }

  #open({ host, pathname }: URL): EventTarget {
    const { clock } = this.#world;
    const process = running.getStore() as Process;
    const near = this.#internet.hubAt(`http://${host}`);
    const hub = this.#world.hub(pathname.split("/")[2] ?? "") ?? near;
    const socket = new EventTarget();
    const agent = ++this.#lastAgent;
    const emit = (type: string, fields: object = {}): void =>
      clock.after(ONE_WAY_MS, () =>
        process.deliver(() => socket.dispatchEvent(Object.assign(new Event(type), fields))),
      );
    const sessions = this.#sessions.getOrInsertComputed(hub, () => new AgentSessions(100));
    const link: Link = {
      hubs: [near, hub],
      receive: (data) => emit("message", { data }),
      break: (code = 1006) => {
        if (!this.#links.delete(agent)) return;
        emit("close", { code, reason: "" });
        const hint = sessions.closed(agent);
        if (hint && hub.alive) clock.after(1, () => this.#world.ask(hub, hint, () => undefined));
      },
    };
    const arrive = (text: string): void => {
      if (!this.#links.has(agent)) return;
      if (text === "ping") link.receive("pong");
      else this.#perform(hub, sessions.received(agent, text, clock.now));
    };
    if (near.alive && hub.alive && process.hasSockets) {
      this.#links.set(agent, link);
      process.sockets.add(link);
      sessions.opened(agent, { clusterId: null, expiresAt: null });
      emit("open");
    } else emit("error");
    return Object.assign(socket, {
      send: (text: string) => clock.after(ONE_WAY_MS, () => arrive(text)),
      close: () => clock.after(ONE_WAY_MS, () => link.break(1000)),
    });
  }

  #perform(hub: SimHub, acts: readonly AgentAct[]): void {
    const sessions = this.#sessions.get(hub) as AgentSessions;
    for (const act of acts) {
      const link = this.#links.get(act.agent);
      if (act.kind === "send") link?.receive(act.text);
      else if (act.kind === "close") link?.break(act.code);
      else if (act.kind === "ask")
        this.#world.ask(hub, act.request, (reply) => this.#perform(hub, sessions.answered(act, reply)));
    }
  }
}
