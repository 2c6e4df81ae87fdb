import { afterEach, expect, test, vi } from "vitest";
import { CommandError } from "../errors.ts";
import { drain, regionDrained } from "./hub-duties.ts";

afterEach(() => void vi.useRealTimers().unstubAllGlobals());

test("when one hub cannot drain, all other requests have ended before the error is thrown", async () => {
  vi.useFakeTimers({ toFake: ["Date"] });
  const asked = { lost: 0, slow: 0 };
  vi.stubGlobal("fetch", async (url: string) => {
    const hub = url.includes("/hubs/lost/") ? "lost" : "slow";
    asked[hub] += 1;
    if (asked.lost > 2 && hub === "lost") throw new Error("nobody answers");
    if (hub === "slow") vi.setSystemTime(Date.now() + 150);
    return Response.json({ hub_id: hub, draining: true, clusters: 1, coordinates: [] });
  });
  const access = { url: "http://edge", token: () => "" };
  await expect(regionDrained(access, [["lost", "slow"]], { withinMs: 500 })).rejects.toThrow("nobody answers");
  // One request begins the drain, and four more use up the time.
  expect(asked).toEqual({ lost: 3, slow: 5 });
});

test("a hub that does not answer is named, and is not reported as a fault of the command", async () => {
  vi.stubGlobal("fetch", () => Promise.reject(new DOMException("too late", "TimeoutError")));
  const draining = drain({ url: "http://edge", token: () => "" }, "cut-off");
  await expect(draining).rejects.toThrow(CommandError);
  await expect(draining).rejects.toThrow(/^cut-off did not answer through http:\/\/edge .* may still take effect/);
});
