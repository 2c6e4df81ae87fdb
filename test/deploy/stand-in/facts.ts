/** Switches for the facts about Cloudflare that MPREG only infers, and the parts of the stand-in that follow them. */
import { createServer, type Server } from "node:http";
import { Hono } from "hono";
import type { CloudflareApi } from "../../../infra/deploy/cloudflare-api.ts";

const ANALYTICS_DELAY_MS = 180_000;
const GB_PER_OBJECT = 0.128;

/** The defaults are what MPREG assumes. Change them before a script is uploaded. */
export class PlatformFacts {
  /** Only these scripts follow the switches, because the imitation would make a region slow. */
  readonly scripts = /-probe-/;
  hasCacheBehindBinding = true;
  /** If false, only `cache: "no-store"` makes a request ineligible for the cache. */
  honoursCacheLevel = true;
  /** For a call to an object. Null means that the analytics never show it. */
  billedMs: { readonly rpc: number; readonly fetch: number } | null = { rpc: 2, fetch: 1 };
  /** For the requests through a binding, which go to the isolates in turn. */
  isolates = { count: 3, lifeMs: 300_000 };
  /** The Workers that one request may invoke, including the first. */
  invocations = 32;
  mayReadAnalytics = true;

  /** Advances only when a client skips time. */
  now = 0;
  readonly objectCalls: { script: string; object: string; method: string; at: number }[] = [];
}

/** A clock whose pauses take no time, and advance the stand-in's own clock. */
export function skippingClock(api: CloudflareApi): { now(): number; pause(ms: number): Promise<void> } {
  let now = 0;
  return {
    now: () => now,
    async pause(ms) {
      await api.call("POST", "/stand-in/skip", { ms });
      now += ms;
    },
  };
}

interface Account {
  readonly facts: PlatformFacts;
  readonly scripts: ReadonlyMap<string, { readonly bindings: readonly { readonly class_name?: string }[] }>;
}

export function factsApi({ facts, scripts }: Account): Hono {
  const api = new Hono();
  const ok = (result: unknown): Response => Response.json({ success: true, errors: [], messages: [], result });
  const namespaceOf = (script: string): string => `objects-of-${script}`;
  api.post("/stand-in/skip", async ({ req }) => {
    facts.now += (await req.json<{ ms: number }>()).ms;
    return ok(null);
  });
  api.get("/accounts/:account/workers/durable_objects/namespaces", () =>
    ok(
      [...scripts]
        .filter(([script]) => facts.scripts.test(script))
        .flatMap(([script, { bindings }]) =>
          bindings.flatMap(({ class_name }) =>
            class_name ? { id: namespaceOf(script), script, class: class_name } : [],
          ),
        ),
    ),
  );
  // This knows one query, and does not parse GraphQL.
  api.post("/graphql", async ({ req }) => {
    const { query, variables } = await req.json<{ query: string; variables: Record<string, string> }>();
    const refused = (message: string): Response => Response.json({ data: null, errors: [{ message }] });
    if (!facts.mayReadAnalytics) return refused("not authorized for that account");
    if (!/durableObjectsPeriodicGroups\(.*namespaceId: \$namespace.*objectId.*duration/s.test(query))
      return refused("the stand-in does not know this query");
    const seconds = new Map<string, number>();
    for (const [i, { script, object, method, at }] of facts.objectCalls.entries()) {
      // Every second call arrives a minute later than the others.
      const hasArrived = facts.now >= at + ANALYTICS_DELAY_MS + (i % 2) * 60_000;
      if (!facts.billedMs || !hasArrived || namespaceOf(script) !== variables.namespace) continue;
      seconds.set(object, (seconds.get(object) ?? 0) + facts.billedMs[method === "fetch" ? "fetch" : "rpc"] / 1_000);
    }
    const durableObjectsPeriodicGroups = [...seconds].map(([objectId, active]) => ({
      dimensions: { objectId },
      sum: { duration: active * GB_PER_OBJECT },
    }));
    return Response.json({ data: { viewer: { accounts: [{ durableObjectsPeriodicGroups }] } }, errors: null });
  });
  return api;
}

/** The binding through which a script reports the calls to its objects. */
export const METER = "STAND_IN_METER";

/** A main module around a script's own. It limits the calls through `services`, and reports those to `classes`. */
export function wrapperOf(main: string, services: string[], classes: string[], { invocations }: PlatformFacts): string {
  const metered = classes.map(
    (name) => `
    export class ${name} extends own.${name} {}
    for (const method of Object.getOwnPropertyNames(own.${name}.prototype).filter((each) => each !== "constructor"))
      ${name}.prototype[method] = async function (...values) {
        await this.env.${METER}.fetch("http://meter/" + this.ctx.id + "/" + method);
        return own.${name}.prototype[method].apply(this, values);
      };`,
  );
  return `
    import * as own from "./${main}";
    ${metered.join("")}
    export default {
      fetch(request, env, ctx) {
        let invoked = 1;
        const limited = (name) => async (...values) => {
          if (++invoked > ${invocations}) throw new Error("This request has invoked too many Workers");
          return env[name].fetch(...values);
        };
        const services = ${JSON.stringify(services)}.map((name) => [name, { fetch: limited(name) }]);
        return own.default.fetch(request, { ...env, ...Object.fromEntries(services) }, ctx);
      },
    };`;
}

/** The isolates that a runtime holds for one script. After that many starts, the first is used again. */
export const ISOLATE_POOL = 48;

/** The number of the isolate that gets a request. The isolates end at different times. */
export function isolateAt(turn: number, { now, isolates: { count, lifeMs } }: PlatformFacts): number {
  const slot = turn % count;
  return (Math.floor(now / lifeMs + slot / count) * count + slot) % ISOLATE_POOL;
}

/** Whether a Worker's request is eligible for the cache. The runtime adds `Pragma` for `cache: "no-store"`. */
export function isEligible(url: string, hasPragma: boolean, cacheLevel: unknown, facts: PlatformFacts): boolean {
  const isBypassed = cacheLevel === "bypass" && (facts.honoursCacheLevel || hasPragma);
  return !isBypassed && /\.(mp4|pdf|png|zip)$/.test(new URL(url).pathname);
}

/** A server that has the same small file at every path, and serves one range of it. */
export function fileServer(headers: Record<string, string>): Server {
  const file = "0123456789";
  return createServer((request, response) => {
    const [, from, to] = /^bytes=(\d+)-(\d+)$/.exec(request.headers.range ?? "") ?? [];
    if (!from) return void response.writeHead(200, headers).end(file);
    response.writeHead(206, { ...headers, "content-range": `bytes ${from}-${to}/${file.length}` });
    response.end(file.slice(Number(from), Number(to) + 1));
  });
}
