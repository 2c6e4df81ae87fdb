/** One Durable Object with its SQLite database and its alarm. It never hibernates, but counts when it could not. */
import { DatabaseSync, type SQLInputValue } from "node:sqlite";
import type { Env } from "../../../durable-objects/deployment/index.ts";
import type { HubWork } from "../../../hub-core/base/config/index.ts";
import type { Coordinates, DurationMs, Millis } from "../../../hub-core/base/types.ts";
import type { ModuleState } from "./module-state.ts";
import type { Owner, Scheduler } from "./scheduler.ts";
import { HubObject } from "./worker-code.ts";

type Hub = InstanceType<typeof HubObject>;

/** An object's storage at one instant. */
export interface HubDisk {
  readonly database: Uint8Array;
  readonly alarmAt: Millis | null;
}

export interface HostWork extends HubWork {
  /** The part of `awakeMs` in which the hub's code ran. Only this part depends on the machine. */
  readonly cpuMs: DurationMs;
}

/** The platform also bills the rows of indexes, which SQLite does not count. This is an upper bound for a busy table. */
const ROWS_PER_CHANGE = 2;

export class HubHost implements Owner {
  readonly place: Coordinates;
  readonly state: ModuleState = [];
  readonly #scheduler: Scheduler;
  readonly #database = new DatabaseSync(":memory:");
  readonly #start: () => Promise<Hub>;
  #hub: Promise<Hub> | null = null;
  #work = noWork();
  #holds = 0;
  #heldSince: Millis = 0;
  #lingersUntil: Millis = 0;
  #alarmAt: Millis | null = null;
  #isOver = false;
  /** Ends this instance, and returns the next one. Without a disk, that is empty. */
  readonly restart: (disk?: HubDisk) => HubHost;

  constructor(id: object, place: Coordinates, env: Env, scheduler: Scheduler) {
    this.place = place;
    this.#scheduler = scheduler;
    this.restart = (disk) => {
      this.#isOver = true;
      const next = new HubHost(id, place, env, scheduler);
      if (disk) next.#database.deserialize(disk.database);
      if (disk?.alarmAt) next.#setAlarm(disk.alarmAt);
      return next;
    };
    this.#start = async () => {
      let started: Promise<unknown> | undefined;
      const ctx = {
        id,
        storage: this.#storage(),
        blockConcurrencyWhile: (start: () => Promise<unknown>) => (started = start()),
        getWebSockets: () => [],
        acceptWebSocket(socket: WebSocket) {
          socket.accept();
          socket.addEventListener("message", ({ data }) => hub.webSocketMessage(socket, data));
          socket.addEventListener("close", () => hub.webSocketClose(socket));
        },
        setWebSocketAutoResponse: () => undefined,
        abort(reason: string) {
          throw new Error(reason);
        },
      };
      const hub = new HubObject(ctx as unknown as DurableObjectState, env);
      await started;
      return hub;
    };
  }

  get storedBytes(): number {
    const query = "SELECT page_count * page_size AS bytes FROM pragma_page_count, pragma_page_size";
    return Number(this.#database.prepare(query).get()?.bytes);
  }

  get disk(): HubDisk {
    return { database: this.#database.serialize(), alarmAt: this.#alarmAt };
  }

  isOver(): boolean {
    return this.#isOver;
  }

  /** The call keeps the object awake for `lingersMs` after its result. */
  async invoke(method: string, input: readonly unknown[], lingersMs: DurationMs): Promise<unknown> {
    this.#work.requests += 1;
    this.#hub ??= this.#start();
    const hub = await this.#hub;
    const result = await Reflect.apply(Reflect.get(hub, method), hub, input);
    this.#settle();
    this.#lingersUntil = Math.max(this.#lingersUntil, this.#scheduler.now + lingersMs);
    return result;
  }

  hold(): () => void {
    this.#settle();
    this.#holds += 1;
    return () => {
      this.#settle();
      this.#holds -= 1;
    };
  }

  ran(cpuMs: DurationMs): void {
    this.#work.awakeMs += cpuMs;
    this.#work.cpuMs += cpuMs;
  }

  /** Returns the work since the last call. */
  takeWork(): HostWork {
    this.#settle();
    const work = this.#work;
    this.#work = noWork();
    return work;
  }

  #settle(): void {
    const { now } = this.#scheduler;
    const awakeUntil = this.#holds > 0 ? now : Math.min(now, this.#lingersUntil);
    this.#work.awakeMs += Math.max(0, awakeUntil - this.#heldSince);
    this.#heldSince = now;
  }

  #storage(): object {
    const storedBytes = (): number => this.storedBytes;
    return {
      getAlarm: async () => this.#alarmAt,
      setAlarm: async (at: Millis) => this.#setAlarm(at),
      transactionSync: <T>(write: () => T): T => write(),
      sql: {
        exec: (query: string, ...values: SQLInputValue[]) => this.#exec(query, values),
        get databaseSize() {
          return storedBytes();
        },
      },
    };
  }

  #setAlarm(at: Millis): void {
    this.#work.alarmsSet += 1;
    this.#alarmAt = at;
    this.#scheduler.after(at - this.#scheduler.now, this, async () => {
      if (this.#alarmAt !== at) return;
      this.#alarmAt = null;
      this.#work.alarmsRung += 1;
      this.#hub ??= this.#start();
      (await this.#hub).alarm();
    });
  }

  #exec(query: string, values: readonly SQLInputValue[]): object {
    const changes = (): number => Number(this.#database.prepare("SELECT total_changes() AS n").get()?.n);
    const before = changes();
    const statement = this.#database.prepare(query);
    statement.setReturnArrays(true);
    const rows = statement.all(...values) as unknown as unknown[][];
    const names = statement.columns().map(({ name }) => name);
    const rowsWritten = ROWS_PER_CHANGE * (changes() - before);
    this.#work.rowsWritten += rowsWritten;
    this.#work.rowsRead += rows.length;
    const objects = rows.map((row) => Object.fromEntries(names.map((name, at) => [name, row[at]])));
    return Object.assign(objects.values(), { rowsWritten, raw: () => rows.values() });
  }
}

function noWork(): { -readonly [Key in keyof HostWork]: number } {
  return {
    cpuMs: 0,
    awakeMs: 0,
    requests: 0,
    messagesReceived: 0,
    alarmsRung: 0,
    alarmsSet: 0,
    rowsWritten: 0,
    rowsRead: 0,
  };
}
