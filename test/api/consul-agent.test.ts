/** The requests that an agent forwards for Consul's clients. */
import { afterEach, expect, test, vi } from "vitest";
import { reasonOf } from "../../client/errors.ts";
import { Upstream } from "../../infra/agent/consul/upstream.ts";
import { signed, startEdge } from "./edge-in-process.ts";

const EDGE = "http://edge.test";
const OPERATOR = { sub: "team", roles: ["operator"] };

afterEach(() => void vi.unstubAllGlobals());

function upstreamIn(namespace: string | null): Upstream {
  const stop = new AbortController().signal;
  const context = { edges: [EDGE], token: () => signed(OPERATOR), coordinates: null, namespace, log: () => {}, stop };
  return new Upstream(context, { name: "node", address: "node.test" });
}

test.each([
  [null, 200],
  ["shop", 200],
  ["default", 403],
])(
  "at an agent with the namespace %s, a token for shop creates a session with status %i",
  async (namespace, status) => {
    const edge = await startEdge();
    vi.stubGlobal("fetch", (url: string, { method = "GET", headers }: RequestInit) =>
      edge.send(url.slice(EDGE.length), { method, headers: Object.fromEntries(new Headers(headers)) }),
    );
    const headers = { authorization: `Bearer ${await signed({ ...OPERATOR, namespaces: ["shop"] })}` };
    const response = await upstreamIn(namespace).write(new URL("/v1/session/create", EDGE), { method: "PUT", headers });
    expect(response.status).toBe(status);
  },
);

test("the reason for an unreachable edge is the network's error", async () => {
  const cause = Object.assign(new Error(), { code: "ECONNREFUSED" });
  vi.stubGlobal("fetch", () => Promise.reject(new TypeError("fetch failed", { cause })));
  expect(await upstreamIn(null).identity().catch(reasonOf)).toBe("ECONNREFUSED");
});
