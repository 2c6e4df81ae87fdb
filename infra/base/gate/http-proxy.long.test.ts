import { setTimeout as sleep } from "node:timers/promises";
import * as fc from "fast-check";
import { afterEach, describe, expect, test } from "vitest";
import { answering, type End, type Lab, lab, passed, type Upstream, upstream } from "./lab.test-helper.ts";

const OK = "HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nok";
const GET = "GET / HTTP/1.1\r\nHost: a\r\n\r\n";
const POST = "POST / HTTP/1.1\r\nHost: a\r\nContent-Length: 4\r\n\r\n";
const isOver = ({ ending }: End): boolean => ending !== "open";
const has = (text: string) => (end: End) => end.text.includes(text);

let door: Lab;
afterEach(() => door.close());

/** The connections of an edge that the test plays itself. */
async function played(): Promise<{ ends: readonly End[]; first: (text: string) => Promise<End> }> {
  const edge = await upstream("here");
  door = await lab([edge]);
  const first = async (text: string): Promise<End> => {
    await expect.poll(() => edge.ends.length).toBeGreaterThan(0);
    return (edge.ends[0] as End).until(has(text.includes("HTTP/") ? passed(text) : text));
  };
  return { ends: edge.ends, first };
}

describe("responses", () => {
  test.each([
    ["HEAD", "HEAD / HTTP/1.1\r\nHost: a\r\n\r\n", "HTTP/1.1 200 OK\r\nContent-Length: 99\r\n\r\n"],
    ["HEAD without a length", "HEAD / HTTP/1.1\r\nHost: a\r\n\r\n", "HTTP/1.1 200 OK\r\n\r\n"],
    ["204", GET, "HTTP/1.1 204 No Content\r\n\r\n"],
    ["304 with the length of what it is about", GET, "HTTP/1.1 304 Not Modified\r\nContent-Length: 99\r\n\r\n"],
    ["a refused upgrade", "GET / HTTP/1.1\r\nHost: a\r\nConnection: Upgrade\r\nUpgrade: h2c\r\n\r\n", OK],
    ["100 KB of headers", GET, `HTTP/1.1 200 OK\r\nX: ${"x".repeat(100_000)}\r\nContent-Length: 0\r\n\r\n`],
  ])("%s leaves the connection to the next request", async (_, request, answer) => {
    door = await lab([await upstream("here", answering(answer))]);
    const client = await door.client(request);
    expect((await client.take(answer.length)).toString("latin1")).toBe(answer);
    client.send(request);
    expect((await client.take(answer.length)).toString("latin1")).toBe(answer);
  });

  test("an answer without a length ends with its connection", async () => {
    const { first } = await played();
    const client = await door.client("GET / HTTP/1.0\r\n\r\n");
    const edge = await first("\r\n\r\n");
    expect(edge.text).toBe(passed("GET / HTTP/1.0\r\nHost: localhost\r\n\r\n"));
    edge.send("HTTP/1.0 200 OK\r\n\r\nall").socket.end();
    expect((await client.until(isOver)).ending).toBe("ended");
    expect(client.text).toBe("HTTP/1.0 200 OK\r\n\r\nall");
  });

  test.each([
    ["half its length", "HTTP/1.1 200 OK\r\nContent-Length: 9\r\n\r\nhalf"],
    ["no last chunk", "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n4\r\nhalf\r\n"],
  ])("an answer that breaks off with %s is seen to break off", async (_, half) => {
    const { first } = await played();
    const client = await door.client(GET);
    (await first(GET)).send(half).socket.end();
    expect((await client.until(isOver)).ending).toBe("reset");
  });

  test.each([
    ["that is no HTTP", "what?\r\n\r\n"],
    ["with more than 256 KB of headers", `HTTP/1.1 200 OK\r\nX: ${"x".repeat(300_000)}\r\n\r\n`],
  ])("an answer %s is 502", async (_, answer) => {
    door = await lab([await upstream("here", answering(answer))]);
    expect((await (await door.client(GET)).until(isOver)).text).toMatch(
      /^HTTP\/1.1 502 .*here returned an invalid response/s,
    );
  });

  test("an answer before the end of an upload arrives, though the edge closes the connection", async () => {
    const tooLarge = "HTTP/1.1 413 Payload Too Large\r\nConnection: close\r\nContent-Length: 2\r\n\r\nno";
    const edge = await upstream("here", async (end) => {
      await end.until(has("\r\n\r\n"));
      end.socket.end(tooLarge, () => end.socket.destroy());
    });
    door = await lab([edge]);
    for (let i = 0; i < 10; i++) {
      const client = await door.client("POST / HTTP/1.1\r\nHost: a\r\nContent-Length: 9000000\r\n\r\n");
      client.socket.write(Buffer.alloc(5_000_000));
      expect((await client.until(isOver)).text).toBe(tooLarge);
    }
  });

  test("after an early answer the rest of the upload is skipped, and the next request is answered", async () => {
    door = await lab([await upstream("here", answering(OK))]);
    const client = await door.client(POST);
    await client.take(OK.length);
    client.send(`rest${GET}`);
    expect((await client.take(OK.length)).toString()).toBe(OK);
  });
});

describe("requests", () => {
  test.each([
    [
      "431",
      "more than 128 KB of headers",
      `GET / HTTP/1.1\r\nHost: a\r\nX: ${"x".repeat(140_000)}\r\n\r\n`,
      "exceed 131072 bytes",
    ],
    ["400", "something else", "\x16\x03\x01\x02\x00\x01\x00\x01\xfc\x03\x03", "not valid HTTP/1.1"],
    [
      "400",
      "two lengths",
      "POST / HTTP/1.1\r\nContent-Length: 1\r\nTransfer-Encoding: chunked\r\n\r\n",
      "not valid HTTP/1.1",
    ],
    ["400", "an invalid method", "MA(KE / HTTP/1.1\r\nHost: a\r\n\r\n", "method"],
  ])("%s answers %s", async (status, _, request, reason) => {
    door = await lab([await upstream("here", answering(OK))]);
    const { text } = await (await door.client(request)).until(isOver);
    expect(text).toContain(`HTTP/1.1 ${status} `);
    expect(JSON.parse(text.slice(text.indexOf("{"))).detail).toContain(reason);
  });

  test("it waits for 100 Continue before it sends the body", async () => {
    const { first } = await played();
    const client = await door.client(POST);
    const edge = await first(POST);
    edge.send("HTTP/1.1 100 Continue\r\n\r\n");
    await client.until(has("100 Continue\r\n\r\n"));
    client.send("body");
    await edge.until(has("body"));
    edge.send(OK);
    await client.until(has(OK));
  });

  test.each([
    ["a read", GET],
    ["a write", `${POST}body`],
  ])("a client that goes away ends %s at the edge", async (_, request) => {
    const { first } = await played();
    const client = await door.client(request);
    const edge = await first(request);
    client.socket.destroy();
    expect((await edge.until(isOver)).ending).toBe("reset");
  });

  test("a client that ends its side after a request that only reads gets the answer", async () => {
    door = await lab([await upstream("here", answering(OK))]);
    const client = await door.client();
    client.socket.end(GET);
    expect((await client.until(isOver)).text).toBe(OK);
  });

  const UPGRADE = "GET / HTTP/1.1\r\nHost: a\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n\r\n";

  test("a WebSocket carries bytes both ways until one side ends it", async () => {
    const { first } = await played();
    const client = await door.client(UPGRADE);
    const edge = await first("\r\n\r\n");
    edge.send("HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n\r\n\x81\x00");
    await client.until(has("\x81\x00"));
    client.send("GET \x82\x00");
    await edge.until(has("GET \x82\x00"));
    client.socket.end();
    expect((await edge.until(isOver)).ending).toBe("ended");
    edge.socket.end();
    expect((await client.until(isOver)).ending).toBe("ended");
  });

  test("the runtime learns that a client has ended its side before the upgrade", async () => {
    const { first } = await played();
    const client = await door.client(UPGRADE);
    const edge = await first("\r\n\r\n");
    client.socket.end();
    await sleep(50);
    edge.send("HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n\r\n");
    await expect.poll(() => edge.ending).not.toBe("open");
  });

  test("an upgrade whose client has gone is ended without a reset", async () => {
    const { first } = await played();
    const client = await door.client(UPGRADE);
    const edge = await first("\r\n\r\n");
    client.socket.resetAndDestroy();
    expect((await edge.until(isOver)).ending).toBe("ended");
  });
});

describe("backpressure", () => {
  const SIZE = 30_000_000;

  test("an answer waits for a client that does not read, and arrives whole when it does", async () => {
    const { first } = await played();
    const client = await door.client(GET);
    client.socket.pause();
    const edge = await first(GET);
    edge.send(`HTTP/1.1 200 OK\r\nContent-Length: ${SIZE}\r\n\r\n`).socket.write(Buffer.alloc(SIZE));
    await sleep(300);
    expect(edge.socket.writableLength).toBeGreaterThan(SIZE / 2);
    let length = 0;
    client.socket.removeAllListeners("data").on("data", (bytes: Buffer) => (length += bytes.length));
    client.socket.resume();
    await expect.poll(() => length, { timeout: 20_000 }).toBeGreaterThanOrEqual(SIZE);
  });

  test("an upload waits for an edge that does not read", async () => {
    const { first } = await played();
    const client = await door.client(`POST / HTTP/1.1\r\nHost: a\r\nContent-Length: ${SIZE}\r\n\r\n`);
    const edge = await first("\r\n\r\n");
    edge.socket.pause();
    client.socket.write(Buffer.alloc(SIZE));
    await sleep(300);
    expect(client.socket.writableLength).toBeGreaterThan(SIZE / 2);
    let length = 0;
    edge.socket.removeAllListeners("data").on("data", (bytes: Buffer) => (length += bytes.length));
    edge.socket.resume();
    await expect.poll(() => length, { timeout: 20_000 }).toBeGreaterThanOrEqual(SIZE - 65_536);
  });
});

describe("region choice", () => {
  const naming = (region: string): Promise<Upstream> =>
    upstream(region, answering(`HTTP/1.1 200 OK\r\nContent-Length: ${region.length}\r\n\r\n${region}`));

  test("a connection outlives the region that answered on it", async () => {
    const near = await naming("near");
    const far = await naming("far");
    door = await lab([near, far]);
    const client = await door.client(GET);
    await client.until(has("near"));
    await near.close();
    client.send(GET);
    await client.until(has("far"));
    expect([near.edge.seen, near.edge.inFlight, far.edge.inFlight]).toEqual(["silent", 0, 0]);
  });

  test("a request that only reads is sent once more when its connection ends before the answer", async () => {
    let served = 0;
    const edge = await upstream("here", async (end) => {
      await end.until(has("\r\n\r\n"));
      served += 1;
      if (served === 1) end.socket.destroy();
      else end.send(OK);
    });
    door = await lab([edge]);
    await (await door.client(GET)).until(has(OK));
    expect(served).toBe(2);
  });

  test("a request that may have been carried out is not sent again: 502 names the region", async () => {
    const edge = await upstream("here", async (end) => {
      await end.until(has("\r\n\r\n"));
      end.socket.destroy();
    });
    door = await lab([edge]);
    const { text } = await (await door.client(`${POST}body`)).until(isOver);
    expect(text).toMatch(/^HTTP\/1.1 502 .*here closed the connection without a response/s);
    expect(text).toContain("X-Mpreg-Attempts: 1");
    expect([edge.ends.length, edge.edge.inFlight]).toEqual([1, 0]);
  });

  test("a runtime's own port breaks off as the runtime does, and then says that nothing was applied", async () => {
    const edge = await upstream("here", async (end) => (await end.until(has("\r\n\r\n"))).socket.destroy());
    door = await lab([edge], undefined, null);
    expect(await (await door.client(`${POST}body`)).until(isOver)).toMatchObject({ ending: "reset", text: "" });
    await edge.close();
    expect((await (await door.client(GET)).until(isOver)).text).toMatch(/ 503 .*"reached":false.*region_unreachable/s);
  });

  test("without any region it is 503", async () => {
    const gone = await naming("gone");
    await gone.close();
    door = await lab([gone]);
    expect((await (await door.client(GET)).until(isOver)).text).toMatch(/^HTTP\/1.1 503 .*no_region/s);
  });

  test("event streams do not delay a graceful shutdown", async () => {
    const { first } = await played();
    const client = await door.client(GET);
    (await first(GET)).send("HTTP/1.1 200 OK\r\ncontent-type: text/event-stream\r\nTransfer-Encoding: chunked\r\n\r\n");
    await client.until(has("\r\n\r\n"));
    expect(await door.proxy.finish(10_000)).toBe(0);
  });
});

describe("when a runtime stops", () => {
  const SOCKET = "HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n\r\n";
  const STREAM = "HTTP/1.1 200 OK\r\ncontent-type: text/event-stream\r\n\r\n";

  async function stoppedDuring(target: string, answer: string): Promise<{ client: End; runtime: End }> {
    const edge = await upstream("here", answering(answer));
    door = await lab([edge], undefined, null);
    const client = await door.client(`GET ${target} HTTP/1.1\r\nHost: a\r\n\r\n`);
    await client.until(has(answer));
    expect(await door.proxy.finish(10_000)).toBe(0);
    return { client, runtime: edge.ends[0] as End };
  }

  test.each([
    ["/api/agent", SOCKET],
    ["/hubs/other/api/agent", SOCKET],
    ["/api/watch?kinds=state&scope=other", STREAM],
  ])("%s is closed on both sides, because the runtime would wait for it", async (target, answer) => {
    const { client, runtime } = await stoppedDuring(target, answer);
    await expect.poll(() => [client, runtime].every(isOver)).toBe(true);
  });

  test("an application's stream continues", async () => {
    const { client, runtime } = await stoppedDuring("/proxy/chat/api/watch", STREAM);
    runtime.send("more");
    expect((await client.until((end) => has("more")(end) || isOver(end))).ending).toBe("open");
  });
});

describe("limits", () => {
  const MINUTE = 60_000;

  test("when all connections are taken, a new one replaces the one that waits for the longest time", async () => {
    const edge = await upstream("here", answering(OK));
    door = await lab([edge], 3);
    const idle = [await door.client(), await door.client(), await door.client()];
    idle[0]?.send(GET);
    await idle[0]?.until(has(OK));
    const next = await door.client(GET);
    await next.until(has(OK));
    await idle[1]?.until(isOver);
    expect(idle.map(({ ending }) => ending)).toEqual(["open", "ended", "open"]);
  });

  test("one caller gets at most half of the connections, and its heartbeats and other callers still get one", async () => {
    const edge = await upstream("here");
    door = await lab([edge], 8);
    const clients = [];
    for (let n = 1; n <= 4; n++) {
      clients.push(await door.client(GET));
      await expect.poll(() => edge.ends.length).toBe(n);
    }
    const { text } = await (await door.client(GET)).until(isOver);
    expect(text).toMatch(/^HTTP\/1.1 503 .*Retry-After: 1.*too_many_connections/s);
    clients.push(await door.client("GET / HTTP/1.1\r\nAuthorization: Bearer other\r\n\r\n"));
    clients.push(await door.client("PUT /api/clusters/a/heartbeat HTTP/1.1\r\n\r\n"));
    await expect.poll(() => edge.ends.length).toBe(6);
    for (const end of edge.ends) (await end.until(has("\r\n\r\n"))).send(OK);
    for (const client of clients) await client.until(has(OK));
    edge.edge.sweep();
    await expect.poll(() => edge.ends.map((end) => end.text).join("")).toContain('{"gateRefused":{"read":1}}');
  });

  test("a client that reads nothing for two minutes loses its connection, and so does the runtime", async () => {
    const { first } = await played();
    (await door.client(GET)).socket.pause();
    const edge = (await first(GET)).send(`HTTP/1.1 200 OK\r\n\r\n${"x".repeat(30_000_000)}`);
    await expect.poll(() => door.proxy.sweep(MINUTE) ?? edge.ending).toBe("reset");
  });

  test.each([
    ["no request", "", ""],
    ["headers that do not end", "GET / HTTP/1.1\r\n", "HTTP/1.1 408 "],
    ["a body that does not go on", `${POST}bo`, "HTTP/1.1 408 "],
  ])("a connection with %s is closed after a minute", async (_, sent, answer) => {
    const { ends } = await played();
    const client = await door.client(sent);
    await sleep(50);
    door.proxy.sweep(MINUTE / 3);
    await sleep(50);
    expect(client.ending).toBe("open");
    door.proxy.sweep(MINUTE);
    expect((await client.until(isOver)).text.slice(0, 13)).toBe(answer);
    for (const end of ends) expect((await end.until(isOver)).ending).toBe("reset");
  });

  test("pending responses, streams and WebSockets have no timeout", async () => {
    const edge = await upstream("here");
    door = await lab([edge]);
    const clients = [await door.client(GET), await door.client(GET), await door.client(GET)];
    await expect.poll(() => edge.ends.length).toBe(3);
    const [poll, stream, socket] = await Promise.all(edge.ends.map((end) => end.until(has(passed(GET)))));
    stream?.send("HTTP/1.1 200 OK\r\n\r\ndata");
    socket?.send("HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: a\r\n\r\n");
    await sleep(50);
    door.proxy.sweep(60 * MINUTE);
    poll?.send(OK);
    stream?.send(" and more");
    socket?.send("bytes");
    await Promise.all(
      ["ok", "data and more", "bytes"].map((text) => expect.poll(() => clients.some(has(text))).toBe(true)),
    );
  });

  test("a client may read the last answer after a pause", async () => {
    const { first } = await played();
    const client = await door.client(GET);
    client.socket.pause();
    const answer = `HTTP/1.1 200 OK\r\nConnection: close\r\nContent-Length: 9000000\r\n\r\n${"x".repeat(9_000_000)}`;
    (await first(GET)).send(answer).socket.end();
    await sleep(100);
    door.proxy.sweep(MINUTE);
    client.socket.resume();
    expect((await client.until(isOver)).text.length).toBe(answer.length);
  });

  test("at the end requests in flight are answered, and their connections are closed", async () => {
    const { first } = await played();
    const idle = await door.client();
    const client = await door.client(GET);
    const edge = await first(GET);
    const left = door.proxy.finish(10_000);
    await idle.until(isOver);
    edge.send(OK);
    expect((await client.until(isOver)).text).toBe(OK);
    expect(await left).toBe(0);
  });
});

test("no input ends the proxy or reaches another client", async () => {
  const edge = await upstream("here", answering(OK));
  door = await lab([edge]);
  const steady = await door.client();
  const pieces = fc.constantFrom(
    ...[
      "GET / HTTP/1.1\r\n",
      "POST /a HTTP/1.0\r\n",
      "Host: a\r\n",
      "Content-Length: 3\r\n",
      "Content-Length: -1\r\n",
      "Upgrade: a\r\n",
    ],
    ...[
      "Transfer-Encoding: chunked\r\n",
      "Trailer: a\r\n",
      "Connection: upgrade, close\r\n",
      "Expect: 100-continue\r\n",
      " folded\r\n",
    ],
    ...[
      "\r\n",
      "\n",
      "\0",
      "3\r\nabc\r\n",
      "0\r\n\r\n",
      "ffffffffffffffff\r\n",
      "\xff\x7f",
      "HTTP/1.1 200 OK\r\n",
      ": ",
      "CONNECT a:1 HTTP/1.1\r\n",
    ],
  );
  const inputs = fc.tuple(
    fc.array(fc.oneof(pieces, fc.string({ unit: "binary" })), { maxLength: 12 }),
    fc.constantFrom("end", "destroy", "resetAndDestroy"),
  );
  await fc.assert(
    fc.property(inputs, async ([parts, ending]) => {
      const client = await door.client(parts.join(""));
      await new Promise(setImmediate);
      client.socket[ending as "end"]();
      steady.send(GET);
      expect((await steady.take(OK.length)).toString()).toBe(OK);
    }),
    { seed: 13, numRuns: 300 },
  );
  await expect.poll(() => edge.edge.inFlight).toBe(0);
});
