import { once } from "node:events";
import { constants, createServer, type ServerHttp2Stream } from "node:http2";
import type { AddressInfo } from "node:net";
import { setTimeout as sleep } from "node:timers/promises";
import { afterEach, beforeEach, expect, onTestFinished, test, vi } from "vitest";
import { Unsent } from "../../../lib/proxy/transport.ts";
import { Body } from "./body.ts";
import { DistantOrigin } from "./distant-origin.test-helper.ts";
import { HeaderList } from "./header-list.ts";
import { originOf } from "./origin.ts";

beforeEach(() => void vi.useFakeTimers({ toFake: ["setInterval", "clearInterval"] }));
afterEach(() => void vi.useRealTimers());

/** Starts with one quiet stream. */
async function start() {
  const origin = new DistantOrigin();
  const url = await origin.listen(0, 0);
  const ask = async (path = "/"): Promise<string> => {
    const request = { method: "POST", path, headers: new HeaderList(["host", "a"]), body: null, isHttp2: true };
    return String(await (await originOf({ url }).send(request).answer).body.collect());
  };
  const quiet = ask("/held").catch(() => "failed");
  await ask();
  await ask();
  return { origin, ask, quiet };
}

test("a quiet stream is probed without pings, and stays open", async () => {
  const { origin, ask, quiet } = await start();
  for (let probes = 1; probes <= 4; probes++) {
    vi.advanceTimersByTime(31_000);
    while (origin.frames.remoteSettings <= probes) await sleep(1);
    await ask();
  }
  origin.held[0]?.end(" and ended");
  expect([await quiet, origin.frames.ping, origin.near.length]).toEqual(["held and ended", 0, 1]);
});

test("a quiet stream fails within about a minute of the loss of its connection", async () => {
  const { origin, quiet } = await start();
  origin.lose();
  vi.advanceTimersByTime(61_000);
  expect(await quiet).toBe("failed");
});

test("new calls leave a silent connection, and its open ones survive a pause of the origin", async () => {
  const { origin, ask } = await start();
  origin.lose();
  const waiting = ask();
  vi.advanceTimersByTime(4_000);
  expect(await ask()).toBe("ok");
  vi.advanceTimersByTime(20_000);
  origin.near[0]?.resume();
  expect(await waiting).toBe("ok");
});

/** Refuses the first requests after it has read a part of their bodies, and echoes the others. */
async function refusing(refusals: number, afterBytes: number) {
  const seen = { streams: 0 };
  const server = createServer().on("stream", (stream: ServerHttp2Stream) => {
    stream.on("error", () => undefined);
    if (seen.streams++ >= refusals) {
      stream.respond();
      return void stream.pipe(stream);
    }
    let bytes = 0;
    stream.on("data", ({ length }) => {
      bytes += length;
      if (bytes >= afterBytes) stream.close(constants.NGHTTP2_REFUSED_STREAM);
    });
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  const origin = originOf({ url: `http://127.0.0.1:${(server.address() as AddressInfo).port}` });
  onTestFinished(() => {
    origin.setReuse(false);
    server.close();
  });
  const body = new Body(null);
  body.push(Buffer.alloc(afterBytes, "a"));
  const { answer } = origin.send({
    method: "POST",
    path: "/",
    headers: new HeaderList(["host", "a"]),
    body,
    isHttp2: true,
  });
  return { seen, body, answer };
}

test("a refused stream is sent again with its whole body, even if that has not ended", async () => {
  const { seen, body, answer } = await refusing(2, 3);
  const echo = (await answer).body;
  body.push(Buffer.from("b"));
  body.end();
  expect([String(await echo.collect()), seen.streams]).toEqual(["aaab", 3]);
});

test.each([
  ["that is always refused is sent four times", Infinity, 3, 4],
  ["that is refused after more than 64 KiB is sent once", 1, 70_000, 1],
])("a stream %s", async (_, refusals, afterBytes, streams) => {
  const { seen, answer } = await refusing(refusals, afterBytes);
  await expect(answer).rejects.toBeInstanceOf(Unsent);
  expect(seen.streams).toBe(streams);
});
