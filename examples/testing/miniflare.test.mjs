// Run with: node --test miniflare.test.mjs
import assert from "node:assert/strict";
import { test } from "node:test";
import { Miniflare } from "miniflare";
import { connect } from "mpreg/client";
import { miniflareFederation } from "mpreg/testing";

const script = `export default {
  async fetch(request, env) {
    const answer = await env.MPREG.fetch("http://mpreg/api/state/config/rate");
    return new Response("rate " + (await answer.json()).value);
  },
};`;

test("my Worker reads in Europe what a client has written in America", { timeout: 180_000 }, async (t) => {
  const { workers, token, regions, ready } = await miniflareFederation();
  const myWorker = {
    config: {
      name: "shop",
      compatibilityDate: "2026-11-01",
      manifest: { mainModule: "shop.js", modules: { "shop.js": { type: "esm", contents: script } } },
      env: { MPREG: { type: "worker", worker: "mpreg-eu-west", exportName: "Api", props: { role: "viewer" } } },
    },
  };
  const miniflare = new Miniflare({ cf: false, workers: [myWorker, ...workers] });
  t.after(() => miniflare.dispose());
  await miniflare.ready;
  await ready();

  await connect({ edges: [regions["us-east"]], token }).state.put("config/rate", 100);

  const response = await miniflare.dispatchFetch("http://shop.test/");
  assert.equal(await response.text(), "rate 100");
});
