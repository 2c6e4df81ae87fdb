import { setImmediate } from "node:timers/promises";
import { expect, test } from "vitest";
import { AwakeTime } from "../awake-time.ts";
import type { Dialler } from "./dial.ts";
import { MAX_WAITING_BYTES, PostedLink } from "./posted-link.ts";

const awake = new AwakeTime(
  Date.now,
  () => {},
  () => {},
);

interface End {
  readonly link: PostedLink;
  readonly heard: string[];
  /** Requests that reached it. */
  posts: number;
  isOver: boolean;
  answers: (said: string) => string | null;
}

/** The end that `dialler` says it is; what it posts goes `through`. */
function end(dialler: "us" | "them", through: Dialler): End {
  const state: Omit<End, "link"> = { heard: [], posts: 0, isOver: false, answers: () => null };
  const link: PostedLink = new PostedLink(
    {
      url: "https://peer.example/peer/b",
      through,
      session: "s",
      awake,
      received: (frames) => {
        for (const frame of frames) {
          const said = new TextDecoder().decode(frame);
          state.heard.push(said);
          const answer = state.answers(said);
          if (answer !== null) say(link, answer);
        }
      },
      countSocketMessage: () => {},
      over: () => {
        state.isOver = true;
      },
    },
    dialler,
  );
  return Object.assign(state, { link });
}

const say = (link: PostedLink, text: string): void => link.send(Uint8Array.from(text, (c) => c.charCodeAt(0)));
/** Both ends use only promises, which have all settled by the next turn. */
const settled = () => setImmediate();

/** `delay`: of what the dialler posts, on its way. */
function pair(delay: () => Promise<unknown> = async () => {}): readonly [dialler: End, acceptor: End] {
  const to =
    (other: () => End): Dialler =>
    async (request) => {
      if (other() === acceptor) await delay();
      const { link, isOver } = other();
      other().posts += 1;
      if (isOver) return new Response(null, { status: 410 });
      return link.posted(await request.arrayBuffer(), request.headers) ?? new Response(null, { status: 400 });
    };
  const dialler: End = end(
    "us",
    to(() => acceptor),
  );
  const acceptor: End = end(
    "them",
    to(() => dialler),
  );
  return [dialler, acceptor];
}

test("REST-2: one step's frames share a request, and immediate replies use its response", async () => {
  const [a, b] = pair();
  b.answers = (said) => (said === "ping" ? "ack" : null);
  say(a.link, "ping");
  say(a.link, "news");
  await settled();
  expect(b.heard).toEqual(["ping", "news"]);
  expect(a.heard).toEqual(["ack"]);
  expect([a.posts, b.posts]).toEqual([0, 1]);
});

test("REST-2: the accepting end sends no request until the dialler has posted", async () => {
  const [a, b] = pair();
  say(b.link, "early");
  await settled();
  expect(a.posts).toBe(0);
  say(a.link, "hello");
  await settled();
  expect(a.heard).toEqual(["early"]);
  say(b.link, "later");
  await settled();
  expect(a.heard).toEqual(["early", "later"]);
});

test("REST-2: frames arrive in order even when requests and responses cross", async () => {
  const [a, b] = pair();
  const numbers = Array.from({ length: 200 }, (_, i) => String(i));
  a.answers = (said) => (said.startsWith("re") ? null : `re ${said}`);
  say(a.link, "re hello");
  for (const number of numbers) {
    say(b.link, number);
    if (Number(number) % 7 === 0) await Promise.resolve();
  }
  await settled();
  expect(a.heard).toEqual(numbers);
  expect(b.heard).toEqual(["re hello", ...numbers.map((number) => `re ${number}`)]);
});

/** Both have spoken; then a post of the dialler's is under way until `arrive`. */
async function withSlowPost(): Promise<readonly [dialler: End, acceptor: End, arrive: () => void]> {
  let arrive = (): void => {};
  let way: Promise<void> = Promise.resolve();
  const [a, b] = pair(() => way);
  say(a.link, "hello");
  await settled();
  way = new Promise((resolve) => {
    arrive = resolve;
  });
  say(a.link, "before");
  await settled();
  return [a, b, arrive];
}

test("REST-2, HUB-10: a closing end's last frames arrive even if its response overtakes its request", async () => {
  const [a, b, arrive] = await withSlowPost();
  say(a.link, "left");
  a.link.close();
  for (const news of ["news", "more news"]) {
    say(b.link, news);
    await settled();
  }
  expect([b.heard, b.isOver]).toEqual([["hello"], false]);
  arrive();
  await settled();
  expect(b.heard).toEqual(["hello", "before", "left"]);
  expect([a.isOver, b.isOver]).toEqual([true, true]);
});

test("REST-2: any number of answers may overtake one slow request", async () => {
  const [a, b, arrive] = await withSlowPost();
  a.answers = (said) => `re ${said}`;
  const numbers = Array.from({ length: 20 }, (_, i) => String(i));
  for (const number of numbers) {
    say(b.link, number);
    await settled();
  }
  expect([a.heard, b.isOver]).toEqual([numbers, false]);
  arrive();
  await settled();
  expect(b.heard).toEqual(["hello", "before", ...numbers.map((number) => `re ${number}`)]);
});

test("REST-3: a link to a dead peer ends on the next send", async () => {
  const [a, b] = pair();
  say(a.link, "hello");
  await settled();
  b.isOver = true;
  expect(a.isOver).toBe(false);
  say(a.link, "anyone?");
  await settled();
  expect(a.isOver).toBe(true);
  expect(() => say(a.link, "still?")).toThrow("closed");
});

test("frames queued before a close are delivered, and then both ends close", async () => {
  const [a, b] = pair();
  say(a.link, "hello");
  say(a.link, "goodbye");
  a.link.close();
  await settled();
  expect(b.heard).toEqual(["hello", "goodbye"]);
  expect([a.isOver, b.isOver]).toEqual([true, true]);
});

test("frames for a peer that does not answer wait up to a limit", () => {
  const { link } = end("us", () => new Promise(() => {}));
  const quarter = new Uint8Array(MAX_WAITING_BYTES / 4);
  for (let i = 0; i < 4; i++) link.send(quarter);
  expect(() => link.send(quarter)).toThrow("cannot keep up");
});

test("a malformed batch is rejected without closing the link", async () => {
  const [a, b] = pair();
  expect(b.link.posted(new ArrayBuffer(3), new Headers())).toBeNull();
  say(a.link, "hello");
  await settled();
  expect(b.heard).toEqual(["hello"]);
});
