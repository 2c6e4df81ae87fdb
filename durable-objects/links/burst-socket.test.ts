import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { AwakeTime } from "../awake-time.ts";
import { END_TIMEOUT_MS, IDLE_CHECK_MS } from "./burst-socket.ts";
import { BUSY_REQUESTS, PostedLink } from "./posted-link.ts";

/** Requests take no time here, so they overtake the messages of a socket. */
const SOCKET_DELAY_MS = 300;

class FakeSocket extends EventTarget {
  /** Null if the network drops everything. */
  peer: FakeSocket | null = null;

  accept(): void {}

  send(data: string | Uint8Array): void {
    this.#deliver(Object.assign(new Event("message"), { data: typeof data === "string" ? data : data.buffer }));
  }

  close(): void {
    this.#deliver(new Event("close"));
  }

  #deliver(event: Event): void {
    setTimeout(() => this.peer?.dispatchEvent(event), SOCKET_DELAY_MS);
  }
}

class End {
  readonly awake = new AwakeTime(Date.now, vi.fn(), vi.fn());
  readonly socket = new FakeSocket();
  readonly link: PostedLink;
  readonly sent: number[] = [];
  readonly received: number[] = [];
  readonly mayWait: boolean[] = [];
  readonly requests: string[] = [];
  behaviour: "current" | "no upgrades" = "current";
  isOver = false;

  constructor(dialler: "us" | "them", peer: () => End) {
    const options = { url: "https://peer.example", session: "s", awake: this.awake, countSocketMessage: vi.fn() };
    this.link = new PostedLink(
      {
        ...options,
        through: (request) => peer().#handle(request),
        received: (frames, mayWait) => {
          this.received.push(...frames.flatMap((frame) => [...frame]));
          this.mayWait.push(mayWait);
        },
        over: () => {
          this.isOver = true;
        },
      },
      dialler,
    );
  }

  send(): void {
    this.link.send(Uint8Array.of(this.sent.length));
    this.sent.push(this.sent.length);
  }

  async #handle(request: Request): Promise<Response> {
    this.requests.push(request.method);
    if (request.method === "POST") {
      return this.link.posted(await request.arrayBuffer(), request.headers) as Response;
    }
    if (this.behaviour !== "current") return new Response(null, { status: 426 });
    this.link.attach(this.socket as unknown as WebSocket);
    return Object.assign(new Response(), { webSocket: this.socket.peer });
  }
}

let a: End;
let b: End;

beforeEach(() => {
  vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout", "Date"] });
  a = new End("us", () => b);
  b = new End("them", () => a);
  a.socket.peer = b.socket;
  b.socket.peer = a.socket;
});

afterEach(() => void vi.useRealTimers());

async function exchange(rounds: number, everyMs = 10): Promise<void> {
  for (let i = 0; i < rounds; i++) {
    a.send();
    b.send();
    await vi.advanceTimersByTimeAsync(everyMs);
  }
}

async function expectAllDelivered(): Promise<void> {
  await vi.advanceTimersByTimeAsync(2 * END_TIMEOUT_MS);
  expect([a.received, b.received]).toEqual([b.sent, a.sent]);
  expect([a.awake.isWorking, b.awake.isWorking, vi.getTimerCount()]).toEqual([false, false, 0]);
}

test("REST-5: a busy link changes to a socket, and back to requests when it is idle", async () => {
  await exchange(100);
  expect(a.requests.length + b.requests.length).toBeLessThan(2 * BUSY_REQUESTS);
  expect([a.awake.isWorking, b.awake.isWorking]).toEqual([true, true]);
  await expectAllDelivered();
  await exchange(1);
  await expectAllDelivered();
});

test("LOAD-11: frames may wait for a batch only if they come through the socket", async () => {
  await exchange(100);
  expect([b.mayWait[0], b.mayWait.at(-1)]).toEqual([false, true]);
});

test("REST-5: frames stay in order while the socket is being released", async () => {
  await exchange(BUSY_REQUESTS);
  await vi.advanceTimersByTimeAsync(2 * IDLE_CHECK_MS - SOCKET_DELAY_MS);
  await exchange(5, SOCKET_DELAY_MS - 50);
  await expectAllDelivered();
  expect([a.isOver, b.isOver]).toEqual([false, false]);
});

test("REST-5: a link with little traffic opens no socket", async () => {
  await exchange(50, 1_000);
  expect(b.requests).not.toContain("GET");
});

test("REST-5: a busy link goes on with requests to a peer that accepts no upgrades", async () => {
  b.behaviour = "no upgrades";
  await exchange(50);
  await expectAllDelivered();
  expect(b.requests).toContain("GET");
});

test("REST-5: closing a busy link delivers the frames that are still on the socket", async () => {
  await exchange(50);
  a.link.close();
  await vi.advanceTimersByTimeAsync(2 * SOCKET_DELAY_MS);
  expect([b.received, a.isOver, b.isOver]).toEqual([a.sent, true, true]);
});

test.each(["closes", "drops messages"])("REST-5: the link ends if its socket %s", async (fault) => {
  await exchange(50);
  if (fault === "closes") b.socket.close();
  else b.socket.peer = null;
  await vi.advanceTimersByTimeAsync(2 * END_TIMEOUT_MS);
  expect([a.isOver, a.awake.isWorking]).toEqual([true, false]);
});
