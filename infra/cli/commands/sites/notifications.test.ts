import { expect, test } from "vitest";
import { testEdge } from "../edge.test-helper.ts";
import { runGuarded } from "../guarded.test-helper.ts";

const edge = testEdge();
const RECEIVERS: Readonly<Record<string, string>> = { shop: "on-call", default: "chat", blog: "chat" };

/** The receiver of `shop` has this result. */
function withShop(result: "delivered" | "failed" | "forbidden"): void {
  const receivers = Object.entries(RECEIVERS).map(([namespace, name]) => ({ namespace, name }));
  edge.says = ({ method, body }) => {
    if (method === "GET") return [200, { receivers, namespaces_without_receivers: ["bank"] }];
    const { namespace } = body as { namespace: string };
    const state = namespace === "shop" ? result : "delivered";
    if (state === "forbidden") return [403, { status: 403, code: state, detail: "" }];
    return [
      200,
      { event_id: namespace, deliveries: [{ namespace, receiver: RECEIVERS[namespace], state, detail: "" }] },
    ];
  };
}

const run = (...args: string[]) => runGuarded(edge, "notifications", "test", ...args);

test.each([
  ["delivered", "on-call in shop: delivered\n", 0],
  ["failed", "on-call in shop: failed\n", 1],
  ["forbidden", "", 1],
] as const)("a test covers every namespace, and fails unless each has succeeded: %s", async (result, line, code) => {
  withShop(result);
  const { out, messages } = await run();
  expect([out, process.exitCode ?? 0]).toEqual([`chat: delivered\n${line}chat in blog: delivered\n`, code]);
  expect(messages).toContain("testing the namespaces default, shop, blog");
  expect(messages).toContain("the namespace bank has clusters but no receiver");
  expect(messages.includes("the test of the namespace shop has failed: 403")).toBe(result === "forbidden");
});

test("a receiver's name or a namespace narrows the test", async () => {
  withShop("delivered");
  expect((await run("on-call")).out).toBe("on-call: delivered\n");
  expect((await run("--namespace", "blog")).out).toBe("chat: delivered\n");
  const both = { event_id: "default", deliveries: [{ namespace: "default" }, { namespace: "blog" }] };
  expect(JSON.parse((await run("chat", "--json")).out)).toMatchObject(both);
  expect(await run("sms")).toMatchObject({ hasWritten: false, messages: expect.stringContaining("on-call in shop") });
});
