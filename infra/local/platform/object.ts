/** Applies the limits to a Durable Object class, and defers its code updates. */
import { DurableObject } from "cloudflare:workers";
import { limitSpending, releaseAlarm } from "./conditions.ts";
import { currentInvocation, type DescribedCall, Invocation, type Scope, scopes } from "./invocation.ts";
import { enforcementOf, LIMITS } from "./limits.ts";
import { type Bindings, depthOf, type Invokable, limitBindings } from "./outgoing.ts";
import { RequestRate } from "./request-rate.ts";

const NUMBER_BYTES = 8;
const MAX_BYTES_PER_CODE_UNIT = 3;
const LOGGED_CHARACTERS = 200;

export type ObjectClass = new (ctx: DurableObjectState, env: Bindings) => object;

/**
 * Call depth assumed in a Durable Object's constructor, which cannot see its caller. At least one Worker invocation
 * precedes it.
 */
const CONSTRUCTOR_DEPTH = 2;

/** Ids of the objects that have run. An object that starts again after hibernating gets the new code. */
const started = new Set<string>();

export function limitObject(Current: ObjectClass, Previous: ObjectClass): ObjectClass {
  return class extends DurableObject<Bindings> implements Invokable {
    readonly #name: string;
    readonly #scope: Scope;
    readonly #object: object;
    readonly #rate = new RequestRate();
    /** When the object is reset to adopt the new code. Null if it runs the new code. */
    readonly #updateAt: number | null;

    constructor(ctx: DurableObjectState, env: Bindings) {
      super(ctx, env);
      const id = ctx.id.toString();
      this.#name = ctx.id.name ?? id;
      this.#scope = { invocation: new Invocation(this.#name, "constructor", CONSTRUCTOR_DEPTH) };
      limitRows(ctx.storage.sql);
      const { previous, hasNetwork } = enforcementOf(env);
      if (hasNetwork) limitSpending(ctx.storage);
      const isDeferred = previous !== undefined && Date.now() < previous.until && !started.has(id);
      started.add(id);
      this.#updateAt = isDeferred ? previous.until : null;
      const bindings = limitBindings(env);
      this.#object = scopes.run(this.#scope, () =>
        isDeferred ? new Previous(ctx, withVariables(bindings, previous.variables)) : new Current(ctx, bindings),
      );
    }

    invoke(depth: number, method: string, args: unknown[]): Promise<unknown> {
      return this.#request(`${method}()`, depth, method, args);
    }

    override fetch(request: Request): Promise<Response> {
      return this.#request(request, depthOf(request), "fetch", [request]);
    }

    override async alarm(...args: unknown[]): Promise<void> {
      if (enforcementOf(this.env).hasNetwork) await releaseAlarm();
      return this.#run(new Invocation(this.#name, "alarm", 1), "alarm", args);
    }

    override webSocketMessage(...args: unknown[]): Promise<void> {
      return this.#socketEvent("webSocketMessage", args);
    }

    override webSocketClose(...args: unknown[]): Promise<void> {
      return this.#socketEvent("webSocketClose", args);
    }

    override webSocketError(...args: unknown[]): Promise<void> {
      return this.#socketEvent("webSocketError", args);
    }

    /**
     * Runs a WebSocket handler at the previous event's call depth, because the platform does not promise to reset the
     * depth.
     */
    #socketEvent(method: string, args: unknown[]): Promise<void> {
      return this.#run(new Invocation(this.#name, method, this.#scope.invocation.depth), method, args);
    }

    async #request<T>(call: DescribedCall, depth: number, method: string, args: unknown[]): Promise<T> {
      const invocation = new Invocation(this.#name, call, depth);
      const delayMs = this.#rate.admit(Date.now());
      if (delayMs !== 0) invocation.exceeded("object_requests_per_second");
      if (delayMs === null) throw Object.assign(new Error("Durable Object is overloaded"), { overloaded: true });
      if (delayMs > 0) await scheduler.wait(delayMs);
      return this.#run(invocation, method, args);
    }

    #run<T>(invocation: Invocation, method: string, args: unknown[]): T {
      // Check for a due code update on each event, because a timer would keep the object from hibernating.
      if (this.#updateAt !== null && Date.now() >= this.#updateAt) {
        invocation.exceeded("code_update_delay_ms");
        this.ctx.abort("Durable Object reset because its code was updated");
      }
      const handler: unknown = Reflect.get(this.#object, method);
      if (typeof handler !== "function")
        throw new TypeError(`The RPC receiver does not implement the method "${method}".`);
      this.#scope.invocation = invocation;
      return scopes.run(this.#scope, () => handler.apply(this.#object, args) as T);
    }
  };
}

function withVariables(bindings: Bindings, variables: Readonly<Record<string, string | null>>): Bindings {
  const entries = Object.entries(variables).map(([name, value]) => [name, value ?? undefined] as const);
  return { ...bindings, ...Object.fromEntries(entries) };
}

/** Refuses statements whose parameters make a row of more than 2 MB. */
function limitRows(sql: SqlStorage): void {
  const exec = sql.exec.bind(sql);
  sql.exec = (query, ...values) => {
    if (!hasOversizedRow(query, values)) return exec(query, ...values);
    currentInvocation().exceeded("row_bytes", query.slice(0, LOGGED_CHARACTERS));
    throw new Error("string or blob too big: SQLITE_TOOBIG");
  };
}

function hasOversizedRow(query: string, values: readonly unknown[]): boolean {
  if (sizeOf(values, (text) => MAX_BYTES_PER_CODE_UNIT * text.length) <= LIMITS.row_bytes) return false;
  // One INSERT can list several rows, and an upsert repeats values after ON CONFLICT.
  const remaining = [...values];
  return query
    .split(/\)\s*,\s*\(|\bon conflict\b/i)
    .map((part) => remaining.splice(0, part.split("?").length - 1))
    .some((row) => sizeOf(row, (text) => new TextEncoder().encode(text).length) > LIMITS.row_bytes);
}

function sizeOf(values: readonly unknown[], sizeOfText: (text: string) => number): number {
  let bytes = 0;
  for (const value of values) {
    if (typeof value === "string") bytes += sizeOfText(value);
    else bytes += value instanceof ArrayBuffer || ArrayBuffer.isView(value) ? value.byteLength : NUMBER_BYTES;
  }
  return bytes;
}
