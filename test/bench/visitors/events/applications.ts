/** Healthy applications, and the clients that keep using them. */
import type { Random } from "../../../../hub-core/base/random.ts";
import type { DurationMs } from "../../../../hub-core/base/types.ts";

export interface Route {
  /** `*` stands for a number, and `BUILD` for the build of the page that the client has open. */
  readonly path: string;
  readonly isWrite?: boolean;
  readonly ms: readonly [least: DurationMs, most: DurationMs];
  /** The relative frequency, which is usually 1. */
  readonly weight?: number;
  /** Every copy answers with this status at once. */
  readonly failsWith?: number;
}

export interface Application {
  /** A browser keeps cookies, and every other one is signed in. A program has only its address. */
  readonly client: "browser" | "program";
  readonly routes: readonly Route[];
  /** From the event on, this route is added, or replaces the one with its path. */
  readonly later?: Route;
  /** `later` is used only for this time, so that other requests go on while its long work runs. */
  readonly laterForMs?: DurationMs;
  /** The clients of the other cities never use `later`. */
  readonly isLocal?: boolean;
  /** That of its pages. */
  readonly cacheControl?: string;
}

export const BUILD = "BUILD";
export const SCRIPTS = "/assets/";

const USUAL = [100, 300] as const;
const QUICK = [20, 40] as const;
const SEARCH: Route = { path: "/search?q=*", ms: USUAL };
const ORDER: Route = { path: "/orders", isWrite: true, ms: USUAL };
const SHOP: readonly Route[] = [{ path: "/items/*", ms: USUAL }, { path: "/cart", ms: USUAL }, SEARCH, ORDER];
const CALL: Route = { path: "/mcp", isWrite: true, ms: QUICK };

export const PLAIN_SHOP: Application = { client: "browser", routes: SHOP };
const shopWith = (later: Route): Application => ({ ...PLAIN_SHOP, later });

export const SLOW_SEARCH = shopWith({ ...SEARCH, ms: [2_000, 4_000], weight: 6 });
export const failingSearch = (failsWith: number): Application => shopWith({ ...SEARCH, failsWith, weight: 3 });
export const failingOrder = (failsWith: number): Application => shopWith({ ...ORDER, failsWith });

export const longWork = (path: string, ms: DurationMs, isWrite = false): Application => ({
  ...shopWith({ path, isWrite, ms: [ms, ms], weight: 0.7 }),
  laterForMs: 30_000,
});

export const MCP: Application = { client: "program", routes: [CALL], later: { ...CALL, ms: [2_000, 4_000] } };

/** Its other pages are quick, so that a single worker is idle most of the time. */
export const LINKS: Application = {
  client: "browser",
  routes: SHOP.map((route) => ({ ...route, ms: QUICK })),
  later: { path: "/sign-in?token=*", ms: [1_500, 2_000], weight: 0.2 },
};

export const tabs = (cacheControl: string): Application => ({
  client: "browser",
  routes: [
    { path: "/items/*", ms: USUAL, weight: 0.5 },
    { path: `${SCRIPTS}part-*.${BUILD}.js`, ms: QUICK },
    { path: "/api/basket", ms: USUAL },
    ORDER,
  ],
  cacheControl,
});

/** `at` is the time since the beginning of the event. */
export function drawRoute(application: Application, at: DurationMs, isNear: boolean, random: Random): Route {
  const { routes, later, laterForMs = Infinity, isLocal } = application;
  const isLater = at >= 0 && at < laterForMs && (isNear || !isLocal);
  const offered = later && isLater ? [...routes.filter(({ path }) => path !== later.path), later] : routes;
  let rest = random.float() * offered.reduce((sum, { weight = 1 }) => sum + weight, 0);
  for (const route of offered) {
    rest -= route.weight ?? 1;
    if (rest < 0) return route;
  }
  return offered[0] as Route;
}

export function contentTypeOf(path: string): string {
  if (path.startsWith(SCRIPTS)) return "text/javascript";
  return /^\/(api\/|mcp|orders)/.test(path) ? "application/json" : "text/html";
}

export function responseHeaders({ cacheControl = "private" }: Application, path: string): Record<string, string> {
  const type = contentTypeOf(path);
  const other = path.startsWith(SCRIPTS) ? "public, max-age=31536000, immutable" : "no-store";
  return { "content-type": type, "cache-control": type === "text/html" ? cacheControl : other };
}

/** What a browser remembers between its requests. */
export class Browser {
  /** That of its open page. */
  build: string;
  #page = "/";
  readonly #cookies = new Map<string, string>();

  constructor(build: string) {
    this.build = build;
  }

  /** `session` is the application's own cookie. */
  headersFor(origin: string, path: string, session: string | undefined): Record<string, string> {
    const type = contentTypeOf(path);
    const cookie = [...(session ? [session] : []), ...this.#cookies.values()].join("; ");
    const [accept, dest, mode] =
      type === "text/html"
        ? [type, "document", "navigate"]
        : ["*/*", type === "text/javascript" ? "script" : "empty", "cors"];
    return {
      accept,
      referer: origin + this.#page,
      "sec-fetch-dest": dest,
      "sec-fetch-mode": mode,
      "sec-fetch-site": "same-origin",
      ...(cookie && { cookie }),
    };
  }

  /** `build` is that of the copy that has served `path`, if one has. */
  receive(path: string, build: string | undefined, setCookies: readonly string[]): void {
    for (const line of setCookies) {
      const [pair = "", name = ""] = /^([^=]*)=[^;]*/.exec(line) ?? [];
      if (/;\s*max-age=0/i.test(line)) this.#cookies.delete(name);
      else this.#cookies.set(name, pair);
    }
    if (!build || contentTypeOf(path) !== "text/html") return;
    this.build = build;
    this.#page = path;
  }
}
