import { expect, test } from "vitest";
import { startEdge } from "./edge-in-process.ts";

test("STATE-42: strong writes mention the eventual key of the same name", async () => {
  const edge = await startEdge();
  const send = async (method: string, key: string, body?: string): Promise<unknown> => {
    const headers = { "content-type": "application/json" };
    return (await edge.send(`/api/state/${key}`, { method, role: "operator", ...(body && { body, headers }) })).json();
  };
  await send("PUT", "hits?consistency=eventual", '{"type":"counter","op":"increment"}');
  expect(await send("DELETE", "hits")).toMatchObject({ status: 404, detail: expect.stringContaining("(counter)") });
  expect(await send("PUT", "hits", "0")).toMatchObject({ warning: expect.stringContaining("hides the eventual key") });
  expect(await send("PUT", "other", "0")).not.toHaveProperty("warning");
});
