import { expect, test, vi } from "vitest";
import { sendPost } from "./send-post.ts";

const POST = { id: "msg_1", url: "https://hook.example/in", body: "{}", signingSecret: null, timeoutMs: 60_000 };
const PUBLIC_ONLY = { mayBePrivate: false, mayBeBare: true };

test.each(["http://127.0.0.1/", "http://10.0.0.1/", "http://[::1]/", "http://hook.internal/"])(
  "NOTIFY-9: %s is contacted only if private addresses are allowed",
  async (url) => {
    const network = { fetch: vi.fn(async () => new Response("ok")) };
    expect(await sendPost({ ...POST, url }, PUBLIC_ONLY, network)).toEqual({ kind: "forbidden" });
    expect(network.fetch).not.toHaveBeenCalled();
    const allowed = { ...PUBLIC_ONLY, mayBePrivate: true };
    expect(await sendPost({ ...POST, url }, allowed, network)).toMatchObject({ status: 200, text: "ok" });
  },
);

test("NOTIFY-9: a redirect is not followed, and the credentials of a URL become a header", async () => {
  const network = { fetch: vi.fn(async () => new Response(null, { status: 307, headers: { "retry-after": "3" } })) };
  const outcome = await sendPost({ ...POST, url: "https://me:p%40ss@hook.example/in?a=1" }, PUBLIC_ONLY, network);
  expect(outcome).toEqual({ kind: "answered", status: 307, retryAfterMs: 3_000, text: "" });
  const headers = { authorization: `Basic ${btoa("me:p@ss")}` };
  expect(network.fetch.mock.calls).toMatchObject([["https://hook.example/in?a=1", { redirect: "manual", headers }]]);
});

test("a receiver that never responds is a timeout", async () => {
  const fetch = (_url: unknown, init?: RequestInit): Promise<Response> =>
    new Promise((_, reject) => init?.signal?.addEventListener("abort", () => reject(init.signal?.reason)));
  expect(await sendPost({ ...POST, timeoutMs: 20 }, PUBLIC_ONLY, { fetch })).toEqual({ kind: "timeout" });
});
