/** Compares our way past Cloudflare's cache with the documented one, on the real runtime. */
import { build } from "esbuild";
import { convertV4MiniflareOptions, Miniflare, Response } from "miniflare";
import { expect, onTestFinished, test } from "vitest";
import { ROOT } from "../../infra/base/layout.ts";
import { loadPlatformSettings } from "../../infra/base/runtime/platform-settings.ts";

const WORKER = `
import { connect } from "./client/worker.ts";
import { NO_BODY } from "./lib/proxy/payload.ts";
import { FetchTransport } from "./workers/base/proxy/transport.ts";
const ways = {
  documented: ({ method, headers }) => fetch("http://copy.test/film.mp4", { method, headers, cache: "no-store" }),
  proxy: (request) =>
    new FetchTransport({
      request, method: request.method, headers: new Headers(request.headers), path: { rest: "film.mp4", search: "" },
      clusters: null, tunnels: null, networks: { of: () => null },
    }).send({ url: "http://copy.test" }, request.signal, { payload: NO_BODY }),
  client: (request) => connect({ edges: ["http://edge.test"], token: "t" }).fetch("films", request),
};
export default { fetch: (request) => ways[new URL(request.url).pathname.slice(1)](request) };`;

/** Returns a function that gives what has left the Worker for a visitor's request. */
async function workerOf(compatibilityDate: string) {
  const stdin = { contents: WORKER, resolveDir: ROOT };
  const { outputFiles } = await build({ stdin, bundle: true, format: "esm", write: false, external: ["cloudflare:*"] });
  const sent: Record<string, unknown>[] = [];
  const runtime = new Miniflare(
    convertV4MiniflareOptions({
      modules: true,
      script: outputFiles[0]?.text ?? "",
      cf: false,
      compatibilityDate,
      outboundService({ cf, headers }) {
        sent.push({ cf, range: headers.get("range"), added: headers.get("pragma") ?? headers.get("cache-control") });
        return new Response("ok");
      },
    }),
  );
  onTestFinished(() => runtime.dispose());
  return async (way: string): Promise<Record<string, unknown> | undefined> => {
    const answer = await runtime.dispatchFetch(`http://shop.test/${way}`, { headers: { range: "bytes=5-9" } });
    expect(await answer.text()).toBe("ok");
    return sent.at(-1);
  };
}

test("the proxy and a Worker's client bypass the cache as no-store does, and add no header", async () => {
  const [current, old] = await Promise.all([
    loadPlatformSettings().then(({ compatibilityDate }) => workerOf(compatibilityDate)),
    workerOf("2024-01-01"),
  ]);
  const documented = await current("documented");
  expect(documented).toMatchObject({ cf: { cacheLevel: "bypass" }, range: "bytes=5-9", added: "no-cache" });
  const expected = { ...documented, added: null };
  expect([await current("proxy"), await current("client"), await old("client")]).toEqual([
    expected,
    expected,
    expected,
  ]);
});
