import { expect, test, vi } from "vitest";
import { RCODE } from "../formats/index.ts";
import { Resolver } from "./resolver.ts";

const endpoints = [{ host: "127.0.0.5", port: 5432, cluster_id: "a", priority: 1, weight: 1 }];

test.each([
  ["token_expired", 1],
  ["token_revoked", 0],
])("after the refusal %s, a cached name has %i addresses", async (code, addresses) => {
  vi.useFakeTimers({ toFake: ["performance"] });
  let answer = () => Response.json({ endpoints });
  vi.stubGlobal("fetch", async () => answer());
  const resolver = new Resolver({
    edges: ["http://127.0.0.1:8080"],
    token: async () => null,
    coordinates: null,
    namespace: null,
    log: () => undefined,
    stop: new AbortController().signal,
  });
  const resolve = () => resolver.resolve({ name: "db.service.mpreg", type: "A" });
  expect((await resolve()).answers).toHaveLength(1);
  answer = () => Response.json({ status: 401, code, detail: "refused" }, { status: 401 });
  vi.advanceTimersByTime(1_000);
  await vi.waitFor(async () => expect((await resolve()).answers).toHaveLength(addresses));
  expect((await resolve()).rcode === RCODE.servFail).toBe(addresses === 0);
});
