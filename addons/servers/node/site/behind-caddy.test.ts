import { setImmediate as turn } from "node:timers/promises";
import { expect, test, vi } from "vitest";
import { Body } from "../../../../infra/base/http/body.ts";
import { HeaderList } from "../../../../infra/base/http/header-list.ts";
import { Incoming, ownAnswer } from "../../../../infra/base/http/incoming.ts";
import type { SiteEnv } from "../../../../workers/site/env.ts";
import { SiteServer } from "./site-server.ts";

test.each([
  ["begins", (body: Body) => body.push(Buffer.from("x"))],
  ["is empty", (body: Body) => body.end()],
  ["fails", (body: Body) => body.fail(new Error("the client has left"))],
])("Caddy gets no 100 Continue, and no response until the upload %s", async (_, next) => {
  const body = new Body(null);
  const channel = { address: "", interim: vi.fn(), respond: vi.fn(), breakOff: vi.fn() };
  const headers = new HeaderList(["Host", "no host", "Expect", "100-continue"]);
  const incoming = new Incoming({ method: "PUT", target: "/", headers }, body, channel);
  const served = new SiteServer({} as SiteEnv, { isPublicOnly: true, gateway: undefined }, []).serve(incoming, "caddy");
  await turn();
  incoming.interim(ownAnswer(100, [], ""));
  expect([channel.interim.mock.calls, incoming.answer]).toEqual([[], null]);
  next(body);
  await served;
  expect(incoming.answer?.status).toBe(400);
});
