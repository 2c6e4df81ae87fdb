/**
 * Runs in workerd, around the unchanged Worker, and imitates where Cloudflare runs it. A region's hubs are in one data
 * centre. Each other data centre has its own instance of the Worker's modules, as it would have its own isolate.
 */
import * as sockets from "cloudflare:sockets";
import { addressOf, endsOf, sentFrom } from "./addresses.ts";
import type { Layout } from "./layout.ts";

interface Env {
  readonly MPREG_REGION: string;
  readonly CLUSTERS?: Pick<Fetcher, "fetch" | "connect">;
}

interface Instance {
  readonly default: Required<Pick<ExportedHandler<Env>, "fetch" | "scheduled">>;
  readonly HubObject: new (ctx: DurableObjectState, env: Env) => object;
}

type Send = (input: RequestInfo | URL, init?: RequestInit) => Promise<Response>;
type Connect = typeof sockets.connect;

/** Evaluates the Worker's modules again, with these functions as their only way out. */
type Load = (fetch: Send, sockets: { connect: Connect }) => Instance;

const TRACE = "/cdn-cgi/trace";

export function onPlatform(load: Load, layout: Layout, region: string): Instance {
  const home = layout.regions[region]?.party ?? 0;
  const urls = Object.entries(layout.regions).map(([id, { url }]) => [id, url] as const);
  const trace = (party: number): Response => new Response(`h=edge\ncolo=${layout.dataCentres[party]}\n`);

  const sending =
    (party: number, send: Send): Send =>
    async (input, init) => {
      const request = new Request(input, init);
      if (urls.some(([, url]) => request.url === url + TRACE)) return trace(party);
      return send(new Request(sentFrom(party, request.url), request));
    };
  const connecting =
    (party: number, connect: Connect): Connect =>
    (to, options) =>
      connect(
        typeof to === "string" ? sentFrom(party, to) : { ...to, hostname: sentFrom(party, to.hostname) },
        options,
      );

  const isolateOf = (party: number): { instance: Instance; placed: (env: Env) => Env } => {
    // The Worker keys its caches by the identity of `env`.
    const known = new WeakMap<Env, Env>();
    const place = ({ CLUSTERS, ...env }: Env): Env => ({
      ...env,
      // Links between hubs then cross the benchmark's network, and not the planet's own emulator.
      ...{ MPREG_REGION_URLS: JSON.stringify(Object.fromEntries(urls)) },
      ...(CLUSTERS && {
        CLUSTERS: {
          fetch: sending(party, (input) => CLUSTERS.fetch(input)),
          connect: connecting(party, (to, options) => CLUSTERS.connect(to, options)),
        },
      }),
    });
    return {
      instance: load(
        sending(party, (input) => fetch(input)),
        { connect: connecting(party, sockets.connect) },
      ),
      placed: (env) => known.get(env) ?? (known.set(env, place(env)).get(env) as Env),
    };
  };

  const hubs = isolateOf(home);
  const isolates = new Map([[home, hubs]]);
  return {
    ...hubs.instance,
    HubObject: class extends hubs.instance.HubObject {
      constructor(ctx: DurableObjectState, env: Env) {
        super(ctx, hubs.placed(env));
      }
    },
    default: {
      scheduled: (event, env, ctx) => hubs.instance.default.scheduled(event, hubs.placed(env), ctx),
      fetch(request, env, ctx) {
        const ends = endsOf(request.cf?.clientIp as string | undefined);
        const party = ends?.destination ?? home;
        if (new URL(request.url).pathname === TRACE) return trace(party);
        const isolate = isolates.getOrInsertComputed(party, () => isolateOf(party));
        const position = ends && layout.callers[ends.source];
        const caller = position && {
          clientIp: addressOf(0, ends.source),
          latitude: String(position.latitude),
          longitude: String(position.longitude),
        };
        const located = new Request(request, { cf: { ...request.cf, ...caller, colo: layout.dataCentres[party] } });
        if (caller) located.headers.set("cf-connecting-ip", caller.clientIp);
        return isolate.instance.default.fetch(located as typeof request, isolate.placed(env), ctx);
      },
    },
  };
}
