import { expect, test, vi } from "vitest";
import { mayBeIdle, type Payload, payloadOf } from "../../../lib/proxy/payload.ts";
import { Body } from "./body.ts";
import { HeaderList } from "./header-list.ts";
import { Incoming, ownAnswer } from "./incoming.ts";
import { uploadOf } from "./upload.ts";

/** Makes a call that ends with `status` after `tookMs`. Returns whether a wait for it would have been excused. */
async function call(target: string, status: string, tookMs: number): Promise<boolean> {
  const headers = new HeaderList(["content-type", "application/grpc"]);
  const channel = { address: "127.0.0.1", interim: vi.fn(), respond: vi.fn(), breakOff: vi.fn() };
  const incoming = new Incoming({ method: "POST", target, headers }, Body.of(Buffer.alloc(5)), channel);
  let now = 0;
  const payload = (await payloadOf(uploadOf(incoming), 100, () => now)) as Payload;
  const body = new Body(null);
  incoming.respond({ ...ownAnswer(200, [], ""), body });
  now = tookMs;
  body.end(new HeaderList(["grpc-status", status]));
  incoming.finish(true);
  return mayBeIdle(payload);
}

test.each([
  ["soon succeeded", "0", 10, false],
  ["been refused", "16", 10, true],
  ["lasted for a minute", "0", 60_000, true],
])("after a call has %s (status %s, %i ms), its method may be a quiet stream: %s", async (name, status, ms, isIdle) => {
  expect([await call(`/${name}`, status, ms), await call(`/${name}`, status, ms)]).toEqual([true, isIdle]);
});
