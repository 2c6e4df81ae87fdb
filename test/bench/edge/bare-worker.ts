/** The least that a Worker can do. */
import { DurableObject } from "cloudflare:workers";
import { Hono } from "hono";

interface Bindings {
  /** The constant response body. */
  readonly CONSTANT: string;
  /** Headers to add to the response on request. */
  readonly HEADERS: string;
  /** Where the pass-through goes. */
  readonly ORIGIN: string;
}

/** The local runtime's configuration requires this class. */
export class HubObject extends DurableObject {}

const app = new Hono<{ Bindings: Bindings }>();
app.get("/api/route", (c) => c.json(JSON.parse(c.env.CONSTANT)));
app.get("/api/route/headers", (c) => c.json(JSON.parse(c.env.CONSTANT), 200, JSON.parse(c.env.HEADERS)));
app.all("/proxy/:service/*", (c) => {
  const { pathname, search } = new URL(c.req.url);
  return fetch(`${c.env.ORIGIN}${pathname.replace(/^\/proxy\/[^/]+/, "")}${search}`, c.req.raw as RequestInit);
});

export default app;
