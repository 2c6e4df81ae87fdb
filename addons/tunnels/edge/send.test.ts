import { expect, test } from "vitest";
import { endingOfError } from "../../../workers/base/proxy/transport.ts";
import { CALL_HEADER, callOf, faultResponse } from "../gateway/calls.ts";
import type { Fault } from "../protocol/protocol.ts";
import { sendThroughTunnel } from "./send.ts";

type Step = Fault | "ok" | "throws";

/** The gateway answers the calls in turn. Returns how the attempt has ended, and the calls that were made. */
async function attempt(method: string, steps: readonly Step[], body: ReadableStream | null = null): Promise<string> {
  const calls: string[] = [];
  const objects = new Set<string>();
  const fetch = async (_: unknown, init?: RequestInit): Promise<Response> => {
    const { object, isProbe } = callOf(new Headers(init?.headers).get(CALL_HEADER) ?? "");
    const step = steps[calls.push(isProbe ? "probe" : "request") - 1] as Step;
    objects.add(object);
    if (step === "throws") throw new Error("Network connection lost.");
    return step === "ok" ? new Response() : faultResponse(step);
  };
  const ending = await sendThroughTunnel(
    { env: { TUNNELS: { fetch }, MPREG_PEER_KEY: "a key" }, namespace: "shop" },
    { cluster_id: "web-1", url: "tunnel://endpoint-1" },
    { rest: "", search: "" },
    { method, body, headers: new Headers(), signal: new AbortController().signal },
    false,
  ).then(() => "answered", endingOfError);
  for (const object of objects) expect(object).toMatch(/^shop\/web-1\/[01]$/);
  return `${ending} after ${calls.join(", ")} at ${objects.size}`;
}

test.each<[string, Step[], string]>([
  ["POST", ["closed", "ok"], "answered after request, request at 2"],
  ["POST", ["full", "closed"], "unsent after request, request at 2"],
  ["POST", ["refused"], "unsent after request at 1"],
  ["POST", ["lost"], "broken after request at 1"],
  ["PUT", ["throws"], "broken after request at 1"],
  ["GET", ["lost", "ok"], "answered after request, request at 2"],
  ["GET", ["lost", "closed"], "broken after request, request at 2"],
  ["GET", ["broken"], "broken after request at 1"],
])("a %s that meets %j is %s objects", async (method, steps, outcome) => {
  expect(await attempt(method, steps)).toBe(outcome);
});

test("a streamed upload is sent once, and only after a probe has reached the endpoint", async () => {
  const upload = (...steps: Step[]) => attempt("PUT", steps, new ReadableStream());
  expect(await upload("lost", "ok", "ok")).toBe("answered after probe, probe, request at 2");
  expect(await upload("lost", "throws")).toBe("unsent after probe, probe at 2");
  expect(await upload("ok", "closed")).toBe("unsent after probe, request at 1");
});
