import { expect, test, vi } from "vitest";
import { Session, type SessionOptions } from "../../infra/cli/verify/session.ts";
import { sites } from "../../infra/cli/verify/sites.ts";
import { plainPage } from "../../lib/visit/pages.ts";

test.each([
  ["the application's own 404", new Response("no such page", { status: 404 }), "ok", "answered 404"],
  ["the site script's 404", plainPage(404, "id").toResponse(), "failed", "no site for this host"],
  ["a site whose clusters are down", plainPage(503, "id").toResponse(), "failed", "the answer was 503"],
  ["a challenge", new Response("", { status: 403, headers: { "cf-mitigated": "challenge" } }), "failed", "Bot Fight"],
])("mpreg verify judges %s", async (_, page, status, found) => {
  const answers = [plainPage(508, "id").toResponse(), page, Response.json({ sites: [] })];
  vi.stubGlobal("fetch", async () => answers.shift());
  const options: SessionOptions = {
    edges: [{ url: "https://edge.test", token: null }],
    clusterUrl: undefined,
    sites: ["https://www.shop.test"],
    waitMs: 0,
    signal: new AbortController().signal,
  };
  expect(await sites.run(new Session(options, []))).toMatchObject([{ status, found: expect.stringContaining(found) }]);
});
