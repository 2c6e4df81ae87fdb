/**
 * Wraps a region's unchanged script, so that a test can kill the region or cut it off. All regions share one process,
 * so no signal can do that. The faults are variables of the isolate, in which workerd also runs the region's hubs.
 */
import type { DurableObject, WorkerEntrypoint } from "cloudflare:workers";
import { type Condition, ORDER_PATH, type Order, type Setup } from "../controls.ts";
import { breakable, failure, interceptFetch, isFailure, REFUSED } from "./connections.ts";

interface Env {
  readonly HUB: { getByName(name: string): { crash(): Promise<void> } };
  readonly MPREG_HUBS?: string;
}

type Answer = Response | Promise<Response>;

interface Script {
  readonly default: {
    fetch(request: Request, env: Env, ctx: ExecutionContext): Answer;
    scheduled(event: unknown, env: Env): Promise<void>;
  };
  readonly Api: new (ctx: ExecutionContext, env: Env) => WorkerEntrypoint<Env> & { fetch(request: Request): Answer };
  readonly HubObject: new (ctx: DurableObjectState, env: Env) => DurableObject<Env>;
}

/** Names the region that sends a request. */
const SENDER = "x-mpreg-testing-sender";

export function withFaults(script: Script, setup: Setup, id: string): Script {
  const { regions, token } = setup;
  const hubs = setup.hubs[id] ?? [];
  let state: "running" | "killed" | "starting" = "running";
  const cutFrom = new Set<string>();
  /** Counts the cuts from each region, and the kills under `id`, so that even a short fault breaks connections. */
  const faults = new Map<string, number>();
  const faultsOf = (region: string): number => faults.get(region) ?? 0;
  /** The edge keys its memory by the identity of `env`, so it forgets that memory when it gets another copy. */
  let copy: Env | undefined;
  const edgeEnv = (env: Env): Env => (copy ??= { ...env });

  interceptFetch(regions, async (request, send) => {
    if (state === "killed") throw new Error(`${id} is killed`);
    request.headers.set(SENDER, id);
    const response = await send();
    if (isFailure(response)) throw new Error(`Network connection lost: ${await response.text()}`);
    return response;
  });

  function guarded(request: Request, serve: () => Answer): Answer {
    const sender = request.headers.get(SENDER) ?? id;
    if (state !== "running") return failure(REFUSED, `the test has killed ${id}`);
    if (cutFrom.has(sender)) return failure(REFUSED, `the test has cut ${id} off from ${sender}`);
    const before = faultsOf(id) + faultsOf(sender);
    return breakable(serve(), () => faultsOf(id) + faultsOf(sender) > before);
  }

  async function obey(order: Order, env: Env): Promise<void> {
    const crashHubs = (): Promise<unknown> => Promise.allSettled(hubs.map((hub) => env.HUB.getByName(hub).crash()));
    switch (order.action) {
      case "inspect":
        return;
      case "kill":
        state = "killed";
        faults.set(id, faultsOf(id) + 1);
        await crashHubs();
        return;
      case "start":
        if (state !== "killed") return;
        state = "starting";
        // Alarms have created empty objects in the meantime.
        await crashHubs();
        if (state !== "starting") return;
        state = "running";
        copy = undefined;
        return script.default.scheduled(null, edgeEnv(env));
      case "cut":
        for (const region of order.from) {
          cutFrom.add(region);
          faults.set(region, faultsOf(region) + 1);
        }
        return;
      case "heal":
        for (const region of order.from) cutFrom.delete(region);
    }
  }

  return {
    default: {
      async fetch(request, env, ctx) {
        const isOrder = request.url.endsWith(ORDER_PATH) && request.headers.get("authorization") === `Bearer ${token}`;
        if (!isOrder) return guarded(request, () => script.default.fetch(request, edgeEnv(env), ctx));
        await obey(await request.json(), env);
        return Response.json({ isCut: cutFrom.size > 0 } satisfies Condition);
      },
      scheduled: (event, env) => script.default.scheduled(event, edgeEnv(env)),
    },
    Api: class extends script.Api {
      constructor(ctx: ExecutionContext, env: Env) {
        super(ctx, edgeEnv(env));
      }

      override fetch(request: Request): Answer {
        return guarded(request, () => super.fetch(request));
      }
    },
    HubObject: class extends script.HubObject {
      constructor(ctx: DurableObjectState, env: Env) {
        // An object that is not on the list of hubs runs none, and leaves its storage alone.
        super(ctx, state === "killed" ? { ...env, MPREG_HUBS: "," } : env);
      }

      crash(): void {
        this.ctx.abort(`the test has killed ${id}`);
      }
    },
  };
}
