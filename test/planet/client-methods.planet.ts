/** One table of the client's methods in Node, in a Worker over many requests, and in a Durable Object. */
import { once } from "node:events";
import { afterAll, beforeAll, expect, test } from "vitest";
import { WebSocket } from "ws";
import { connect } from "../../client/index.ts";
import { PLACES, type Shop, startShop } from "./client-methods/shop.ts";
import { ROWS, stepsOf } from "./client-methods/table.ts";

const HOSTS = { node: "Node", small: "mpreg/worker", full: "mpreg/client in a Worker", object: "a Durable Object" };
const stop = new AbortController();
let shop: Shop;
let inNode: ReturnType<typeof stepsOf>;

beforeAll(async () => {
  shop = await startShop();
  inNode = stepsOf("node", connect({ ...shop.access, localRouting: { signal: stop.signal } }));
});

afterAll(async () => {
  stop.abort();
  await shop?.[Symbol.asyncDispose]();
});

test("the table names every method", () => {
  const { state, ...others } = connect(shop.access);
  const named = ROWS.flatMap(({ title }) => title.split(/\W+/));
  expect(Object.keys({ ...state, ...others }).filter((method) => !named.includes(method))).toEqual([]);
});

for (const [row, { title, steps, refusal }] of ROWS.entries()) {
  test.concurrent.for(Object.entries(HOSTS))(`CLIENT-5: $1: ${title}`, async ([host], { expect }) => {
    for (const [step, { is, inWorker = is, isEventual }] of steps.entries()) {
      const run = async () => ({
        result: await (host === "node"
          ? inNode(row, step)
          : (await fetch(`${shop.url}/steps/${host}/${row}/${step}`)).json()),
      });
      if (host === "small" && refusal) return expect((await run()).result).toMatch(refusal);
      const wanted = host === "small" || host === "full" ? inWorker : is;
      const result = wanted instanceof RegExp ? expect.stringMatching(wanted) : wanted;
      const message = `step ${step}`;
      await (isEventual ? expect.poll(run, { message }) : expect(await run(), message)).toMatchObject({ result });
    }
  });
}

test.each(Object.entries(PLACES))("CLIENT-6: a visitor in %s gets the cluster there", async (id, place) => {
  const cf = { latitude: String(place.latitude), longitude: String(place.longitude) };
  const headers = { "x-mpreg-exclude": id, "x-mpreg-position": "0,0" };
  const response = await shop.miniflare.dispatchFetch("https://shop.example/login", {
    cf,
    headers,
    redirect: "manual",
  });
  expect(Object.fromEntries(response.headers)).toMatchObject({
    "x-mpreg-cluster": id,
    location: "/basket",
    "set-cookie": "id=1; Path=/",
  });
  expect(await response.json()).toMatchObject({ headers: { "x-forwarded-host": "shop.example" } });
  const route = await shop.miniflare.dispatchFetch("https://shop.example/route", { cf });
  expect(await route.json()).toMatchObject({ chosen: { cluster_id: id } });
});

test.each([9, 200_000, 3_000_000])(
  "CLIENT-6: a POST of %d bytes arrives whole, also past a region that is down",
  async (bytes) => {
    const body = "x".repeat(bytes);
    for (const path of ["/orders", "/second-region"]) {
      for (const sent of [body, new Blob([body]).stream()]) {
        const response = await fetch(shop.url + path, { method: "POST", body: sent, duplex: "half" } as RequestInit);
        const got = (await response.json()) as { body?: string; headers: Record<string, string> };
        expect([response.status, got.body?.length]).toEqual([200, bytes]);
        if (sent === body) expect(got.headers["content-length"]).toBe(String(bytes));
      }
    }
  },
);

test("CLIENT-6: a visitor's WebSocket reaches the service", async () => {
  const socket = new WebSocket(`${shop.url.replace("http", "ws")}/chat`);
  await once(socket, "open");
  socket.send("hello");
  expect(String((await once(socket, "message"))[0])).toBe("got hello");
  socket.close();
});
