/** Runs the process that holds the public ports of this machine's runtimes. `infra/base/gate` is its program. */
import { type Child, startChild } from "./child-process.ts";
import { SupervisedProcess } from "./supervised-process.ts";
import { FROZEN, watchForFreeze } from "./watchdog.ts";
import { GATE_SOCKET, type SiteLink } from "./workerd-config.ts";
import { listening, type WorkerdProcess } from "./workerd-process.ts";

export interface KeyPair {
  readonly cert: string;
  readonly key: string;
}

/** The public ports of one runtime. */
export interface Ports {
  readonly name: string;
  /** Without `host`, a port is open on all addresses. */
  readonly listen: readonly { readonly host: string | undefined; readonly port: number }[];
  /** In PEM. If set, the ports serve HTTPS. */
  readonly keyPair?: KeyPair | null | undefined;
}

export interface FrontDoorPlan {
  readonly port: number;
  /** The names of the regions' runtimes, in order of preference. */
  readonly regions: readonly string[];
  /** Regions that restart, and should get no new requests. */
  readonly withdrawn: readonly string[];
  readonly sites: SiteLink;
}

/** `close` and `finishFrontDoor` return the number of responses that were unfinished after `withinMs`. */
export interface GateCommands {
  open(ports: Ports & { readonly runtimePort: number }): Promise<void>;
  close(ports: { readonly name: string; readonly withinMs: number }): Promise<number>;
  setFrontDoor(plan: FrontDoorPlan): Promise<void>;
  finishFrontDoor(withinMs: number): Promise<number>;
  /** Counts the requests from the front door that a runtime has not answered yet. */
  inFlight(name: string): Promise<number>;
}

export interface GateCommand {
  readonly id: number;
  readonly name: keyof GateCommands;
  readonly argument: unknown;
}

export interface GateAnswer {
  readonly id: number;
  readonly value?: unknown;
  readonly error?: string;
}

export interface GateReady {
  /** On 127.0.0.1. The gate closes every connection to it at once. */
  readonly watchPort: number;
}

export interface GateOptions {
  /** The file to which the process logs, or a function that receives each line. */
  readonly output: string | ((line: string) => void);
  readonly log: (line: string) => void;
  /** Called whenever the process starts or exits. */
  readonly changed?: () => void;
}

/** A runtime behind the gate. */
export interface GuardedRuntime extends WorkerdProcess {
  /** The runtime's own port, on 127.0.0.1. */
  readonly port: number;
  /** Closes the public ports and waits for finite responses. Streams and WebSockets stay open. False on timeout. */
  close(withinMs: number): Promise<boolean>;
}

type Argument<Name extends keyof GateCommands> = Parameters<GateCommands[Name]>[0];
type Result<Name extends keyof GateCommands> = Awaited<ReturnType<GateCommands[Name]>>;

const LISTENS_WITHIN_MS = 30_000;

export class Gate {
  readonly #process: SupervisedProcess<Child<GateReady>>;
  /** These two are kept for a process that starts again. */
  readonly #open = new Map<string, Argument<"open">>();
  #frontDoor: FrontDoorPlan | null = null;
  #child: Child<GateReady> | null = null;
  readonly #pending = new Map<number, (answer: Omit<GateAnswer, "id">) => void>();
  #lastId = 0;

  constructor({ output, log, changed = () => undefined }: GateOptions) {
    const logFile = typeof output === "string" ? output : undefined;
    this.#process = new SupervisedProcess({
      name: "the gate",
      logFile,
      start: () => this.#start(output),
      log,
      changed,
    });
  }

  /** 0 while the process is not running. */
  get pid(): number {
    return this.#process.process?.pid ?? 0;
  }

  async start(): Promise<void> {
    await this.#process.start();
  }

  /** Closes all connections at once, so let the responses finish first. */
  async stop(): Promise<void> {
    const child = await this.#process.release();
    child?.process.kill("SIGKILL");
    await child?.exited;
  }

  /**
   * Opens the ports once the runtime listens, and closes them when it ends, so that peers see a refused connection.
   * Kills the runtime if that fails. Use the returned process in its place.
   */
  async guard(workerd: WorkerdProcess, ports: Ports): Promise<GuardedRuntime> {
    const { name } = ports;
    let opened: Argument<"open"> | undefined;
    const close = async (withinMs: number): Promise<boolean> => {
      if (!opened || this.#open.get(name) !== opened) return true;
      this.#open.delete(name);
      return !(await this.#send("close", { name, withinMs }));
    };
    void workerd.exited.then(() => close(0));
    try {
      await Promise.all([listening("127.0.0.1", GATE_SOCKET, workerd, LISTENS_WITHIN_MS), this.start()]);
      opened = { ...ports, runtimePort: workerd.portOf(GATE_SOCKET) as number };
      this.#open.set(name, opened);
      await this.#send("open", opened);
    } catch (error) {
      await workerd.kill();
      throw error;
    }
    const stop = async (graceMs: number): Promise<boolean> =>
      !(await Promise.all([close(graceMs), workerd.stop(graceMs)])).includes(false);
    const kill = async (): Promise<void> => void (await Promise.all([workerd.kill(), close(0)]));
    return { ...workerd, port: opened.runtimePort, close, stop, kill };
  }

  async setFrontDoor(plan: FrontDoorPlan): Promise<void> {
    this.#frontDoor = plan;
    await this.#send("setFrontDoor", plan);
  }

  /** Closes the front door for good. Returns false if it cut off requests. */
  async finishFrontDoor(withinMs: number): Promise<boolean> {
    this.#frontDoor = null;
    const wasRunning = this.#child !== null;
    const left = await this.#send("finishFrontDoor", withinMs);
    return left === 0 || !wasRunning;
  }

  async inFlight(name: string): Promise<number> {
    return (await this.#send("inFlight", name)) ?? 0;
  }

  async #start(output: GateOptions["output"]): Promise<Child<GateReady>> {
    const child = await startChild<object, GateReady>("gate", {}, output);
    let isFrozen = false;
    const stopWatching = watchForFreeze({ host: "127.0.0.1", port: child.ready.watchPort }, () => {
      isFrozen = true;
      child.process.kill("SIGKILL");
    });
    child.process.on("message", (answer: GateAnswer) => this.#pending.get(answer.id)?.(answer));
    const exited = child.exited.then((how) => {
      stopWatching();
      this.#child = null;
      for (const answer of this.#pending.values()) answer({});
      return isFrozen ? FROZEN : how;
    });
    this.#child = child;
    try {
      const reopened = [...this.#open.values()].map((ports) => this.#send("open", ports));
      await Promise.all([...reopened, this.#frontDoor && this.#send("setFrontDoor", this.#frontDoor)]);
    } catch (error) {
      child.process.kill("SIGKILL");
      await exited;
      throw error;
    }
    return { ...child, exited };
  }

  /** Resolves to undefined if the process is not running, or exits first. */
  #send<Name extends keyof GateCommands>(name: Name, argument: Argument<Name>): Promise<Result<Name> | undefined> {
    const id = ++this.#lastId;
    return new Promise((resolve, reject) => {
      if (!this.#child) return resolve(undefined);
      this.#pending.set(id, ({ value, error }) => {
        this.#pending.delete(id);
        if (error === undefined) resolve(value as Result<Name>);
        else reject(new Error(error));
      });
      // Ignore send errors. They mean that the process has died, and its exit follows.
      this.#child.process.send({ id, name, argument } satisfies GateCommand, () => undefined);
    });
  }
}
