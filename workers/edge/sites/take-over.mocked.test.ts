import { expect, onTestFinished, test, vi } from "vitest";
import type { TakeOver } from "../../../hub-core/sites/dns/answers.ts";
import type { HubContext } from "../hub-client/index.ts";
import { readTakeOver } from "./take-over.ts";

vi.mock("cloudflare:sockets", () => ({ connect: null }));
vi.mock("../../../durable-objects/deployment/index.ts", () => ({ reachOf: () => null }));
vi.mock("../../../durable-objects/sites/dns/index.ts", () => ({
  callDns: async () => ({ kind: "read", records: [{ type: "A", value: "192.0.2.1", attributes: { proxied: true } }] }),
}));

test.each([
  ["Cloudflare redirects challenges", {}, ["shop.test"], false, false],
  ["the old server redirects them", { "cf-cache-status": "DYNAMIC" }, ["shop.test"], false, true],
  ["the nodes have the certificate", {}, [], false, true],
  ["the apply is forced", {}, ["shop.test"], true, true],
])("a proxied host moves only to nodes that can get a certificate: %s", async (_, more, uncertified, force, ok) => {
  onTestFinished(() => void vi.unstubAllGlobals());
  vi.stubGlobal(
    "fetch",
    async (url: string) => new Response(null, { status: 301, headers: { ...more, location: url.replace(":", "s:") } }),
  );
  const hosts = [{ host: "shop.test", records: [{ type: "A", value: "192.0.2.2" }] }] as const;
  const takeOver = { settings: {} as TakeOver["settings"], hosts, uncertified };
  expect(await readTakeOver({ env: { checkEnv: {} } } as HubContext, takeOver, force)).toMatchObject({ ok });
});
