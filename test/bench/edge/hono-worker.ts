/** The baseline of the edge benchmark: a Hono app that answers with a constant, or forwards the request. */
import { Hono } from "hono";
import type { BareEnv } from "./bare-worker.ts";

export { HubObject } from "./bare-worker.ts";

export default new Hono<{ Bindings: BareEnv }>()
  .get("/constant", (c) => c.text(c.env.CONSTANT))
  .get("/forward", (c) => fetch(c.env.ORIGIN, c.req.raw as RequestInit));
