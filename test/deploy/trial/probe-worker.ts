/** The Worker that the trial uploads twice. The front has the bindings, and calls the other as a user's Worker calls an edge. */
import { DurableObject } from "cloudflare:workers";
import { hubObject } from "../../../durable-objects/deployment/hub-objects.ts";
import type { Env } from "../../../durable-objects/deployment/index.ts";
import { UNCACHED } from "../../../lib/http/uncached.ts";
import { SharedCopy } from "../../../workers/base/following/copies.ts";
import { namespaceStubs } from "../../../workers/edge/hub-client/hub-stub.ts";

interface ProbeEnv {
  readonly SECRET: string;
  /** The script's own address on workers.dev. An edge keeps its shared copy under such an address. */
  readonly ADDRESS: string;
  readonly FILE_URL: string;
  readonly BOUND: Fetcher;
  readonly HUB: Env["HUB"];
}

interface Context {
  readonly env: ProbeEnv;
  readonly continent: unknown;
}

const KEPT_MS = 120_000;
let isolate: string | undefined;

/** Does no work, so that its billed time is that of the call alone. */
export class EmptyHub extends DurableObject {
  ask(): object {
    return {};
  }

  override fetch(): Response {
    return Response.json({});
  }
}

const entryOf = ({ SECRET, ADDRESS }: ProbeEnv, key: string) =>
  ({ purpose: "trial", keys: [SECRET], cache: "mpreg-trial", url: `${ADDRESS}/${key}` }) as const;

const ACTIONS = {
  async identify(): Promise<string> {
    isolate ??= crypto.randomUUID();
    return isolate;
  },

  async share(key: string, { env }: Context): Promise<null> {
    await new SharedCopy<object>((copy) => copy).keep({}, entryOf(env, key), KEPT_MS, Date.now());
    return null;
  },

  async find(key: string, { env }: Context): Promise<boolean> {
    return (await new SharedCopy<object>((copy) => copy).read(entryOf(env, key))) !== null;
  },

  async fetchFile(asked: { way: "ours" | "no-store" | "plain"; method: string; range?: string }, { env }: Context) {
    const ways = { ours: { cf: UNCACHED }, "no-store": { cache: "no-store" }, plain: {} } as const;
    const { method, range } = asked;
    const init = { method, headers: range ? { range } : {}, redirect: "manual", ...ways[asked.way] } as const;
    const { status, headers, body } = await fetch(env.FILE_URL, init);
    await body?.cancel();
    return { status, cache: headers.get("cf-cache-status") };
  },

  /** Each way of calling has an object of its own, on another continent, as a region is for many visitors. */
  async callHub({ way, calls }: { way: "ask" | "fetch"; calls: number }, { env, continent }: Context) {
    const region = { jurisdiction: null, locationHint: continent === "NA" ? "weur" : "enam" } as const;
    const hub = namespaceStubs(env.HUB, region as never)(way);
    const startedAt = Date.now();
    for (let i = 0; i < calls; i++)
      await (way === "ask" ? hub.ask({} as never) : (await hub.fetch(new Request("http://hub/"))).text());
    const { id } = hubObject(env.HUB, region, way) as unknown as DurableObjectStub;
    return { object: id.toString(), tookMs: Date.now() - startedAt };
  },

  /** Counts the calls through the binding that succeed within this one request. */
  async callBound({ calls, atOnce }: { calls: number; atOnce: boolean }, { env }: Context) {
    let passed = 0;
    let error: string | null = null;
    const call = async (): Promise<void> => {
      try {
        const response = await env.BOUND.fetch("http://bound/identify", requestOf(env, "null"));
        const text = await response.text();
        if (response.ok) passed += 1;
        else error ??= `status ${response.status}: ${text.slice(0, 100)}`;
      } catch (thrown) {
        error ??= String(thrown);
      }
    };
    if (atOnce) await Promise.all(Array.from({ length: calls }, call));
    else while (passed < calls && error === null) await call();
    return { passed, error: error as string | null };
  },
};

export type Actions = typeof ACTIONS;

function requestOf({ SECRET }: ProbeEnv, body: string): RequestInit {
  return { method: "POST", headers: { authorization: `Bearer ${SECRET}` }, body };
}

async function resultOfBound(action: string, body: string, env: ProbeEnv): Promise<unknown> {
  const response = await env.BOUND.fetch(`http://bound/${action}`, requestOf(env, body));
  if (!response.ok) throw new Error(`the bound Worker answered ${response.status}: ${await response.text()}`);
  return (await response.json<{ result: unknown }>()).result;
}

export default {
  /** Runs the action at `/NAME`, or lets the bound Worker run the one at `/bound/NAME`. */
  async fetch(request, env): Promise<Response> {
    if (request.headers.get("authorization") !== `Bearer ${env.SECRET}`) return new Response(null, { status: 401 });
    const [, first = "", second] = new URL(request.url).pathname.split("/");
    const body = await request.text();
    try {
      const context = { env, continent: request.cf?.continent };
      const result = await (second
        ? resultOfBound(second, body, env)
        : ACTIONS[first as keyof Actions](JSON.parse(body) as never, context));
      return Response.json({ result, colo: request.cf?.colo ?? "unknown" });
    } catch (error) {
      return Response.json({ error: String(error) }, { status: 500 });
    }
  },
} satisfies ExportedHandler<ProbeEnv>;
