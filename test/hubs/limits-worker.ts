/** A Worker that exceeds each limit of the platform on request. */
import { DurableObject, WorkerEntrypoint } from "cloudflare:workers";
import { nextTurn, sleep } from "../../lib/waits.ts";

interface Env {
  readonly HUB: DurableObjectNamespace<HubObject>;
  readonly MPREG_REGION_URLS: string;
  readonly GREETING: string;
}

const HEADERS = { "user-agent": "test" };

const held: unknown[] = [];

/** Keeps this many MiB alive, half of them in buffers. */
function hold(mib: number): string {
  for (let i = 0; i < mib / 2; i++) held.push(new Uint8Array(2 ** 20), new Array(2 ** 17).fill(0.5));
  return "done";
}

const objectOf = ({ HUB }: Env, name: string): DurableObjectStub<HubObject> => HUB.get(HUB.idFromName(name));
const ownUrl = (env: Env): string => Object.values<string>(JSON.parse(env.MPREG_REGION_URLS)).join();

/** Returns how many invocations the chain had left, as the edge saw it. */
async function askChainHeader(env: Env): Promise<string> {
  return (await fetch(`${ownUrl(env)}/chain-header`, { headers: HEADERS })).text();
}

export class HubObject extends DurableObject<Env> {
  readonly #rang = Promise.withResolvers<string>();

  async descend(left: number): Promise<string> {
    return left === 0 ? "done" : objectOf(this.env, `link-${left}`).descend(left - 1);
  }

  async callFromAlarm(): Promise<string> {
    await this.ctx.storage.setAlarm(Date.now());
    return this.#rang.promise;
  }

  override async alarm(): Promise<void> {
    this.#rang.resolve(await askChainHeader(this.env));
  }

  async callFromSocket(): Promise<string> {
    const { webSocket } = await fetch(`${ownUrl(this.env)}/socket`, { headers: { ...HEADERS, upgrade: "websocket" } });
    webSocket?.accept();
    return new Promise((resolve) => webSocket?.addEventListener("message", () => resolve(askChainHeader(this.env))));
  }

  /** Stores two rows of this size in one statement. */
  store(bytes: number): string {
    const row = [new Uint8Array(bytes / 2), "é".repeat(bytes / 4)];
    this.ctx.storage.sql.exec("CREATE TABLE IF NOT EXISTS big (a, b)");
    this.ctx.storage.sql.exec("INSERT INTO big VALUES (?, ?), (?, ?)", ...row, ...row);
    return "done";
  }

  /** Returns how far the clock moves during a chain of timers. */
  async chainTimers(leavesTimers: boolean): Promise<string> {
    await sleep(0);
    const startedAt = Date.now();
    for (let turn = 0; turn < 200; turn++) await (leavesTimers ? nextTurn() : sleep(0));
    return String(Date.now() - startedAt);
  }

  greet(): string {
    return this.env.GREETING;
  }
}

async function act(request: Request, env: Env, ctx: ExecutionContext): Promise<Response | string | null> {
  const [, action = "", argument, ...rest] = new URL(request.url).pathname.split("/");
  const n = Number(argument);
  const object = objectOf(env, action);
  switch (action) {
    case "objects":
      return object.descend(n - 2);
    case "workers":
      return n === 1 ? "done" : fetch(`${ownUrl(env)}/workers/${n - 1}`, { headers: HEADERS });
    case "bound":
      return (ctx.exports as unknown as { Api: Fetcher }).Api.fetch(`http://mpreg/${[argument, ...rest].join("/")}`);
    case "chain-header":
      return request.headers.get("cf-ew-via");
    case "from-alarm":
      return object.callFromAlarm();
    case "from-socket":
      return object.callFromSocket();
    case "socket": {
      const { 0: client, 1: server } = new WebSocketPair();
      server.accept();
      server.send("hello");
      server.close();
      return new Response(null, { status: 101, webSocket: client });
    }
    case "anonymous":
      return fetch(`${ownUrl(env)}/workers/1`);
    case "connections":
      await Promise.all(Array.from({ length: 8 }, (_, i) => fetch(`http://127.0.0.1:${n}/${i}?token=secret`)));
      return "done";
    case "origin":
      return fetch(`http://127.0.0.1:${n}/${rest.join("/")}`, { method: request.method });
    case "background":
      ctx.waitUntil(fetch(`http://127.0.0.1:${n}`));
      return "done";
    case "timers":
      return object.chainTimers(argument === "left");
    case "subrequests":
      for (let i = 0; i < n; i++) await askChainHeader(env);
      return "done";
    case "same-id-in-eu":
      return String(env.HUB.jurisdiction("eu").idFromName("a").equals(env.HUB.idFromName("a")));
    case "address":
      return fetch(ownUrl(env).replace("127.0.0.1", "127.0.0.2"));
    case "hold":
      return hold(n);
    case "row":
      return object.store(n);
    default:
      return object.greet();
  }
}

async function serve(request: Request, env: Env, ctx: ExecutionContext): Promise<Response> {
  const result = await act(request, env, ctx).catch(String);
  return result instanceof Response ? result : new Response(result);
}

export class Api extends WorkerEntrypoint<Env> {
  override fetch(request: Request): Promise<Response> {
    return serve(request, this.env, this.ctx);
  }
}

export default { fetch: serve } satisfies ExportedHandler<Env>;
