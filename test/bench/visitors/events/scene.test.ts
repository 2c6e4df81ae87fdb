/** Judges proxies with known faults, to show that the figures of a healthy application find each of them. */
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { sleep } from "../../../../lib/waits.ts";
import { SCRIPTS } from "./applications.ts";
import type { Copy } from "./copy.ts";
import { resultOf } from "./figures.ts";
import { EVENTS, type EventName, type Run } from "./list.ts";
import { type Answer, type Message, Scene, VISIT_HEADER, type Visit } from "./scene.ts";

type Proxy = (ask: (copy?: Copy) => Promise<Answer>, visit: Visit, scene: Scene, message: Message) => Promise<Answer>;

const OBSERVED = { hubCalls: 0, toldS: 0, checks: 0, scheduledChecks: 0, alerts: 0 };
const UNNOTICED = { movedRequests: 0, doubled: 0, retried: 0, cut: 0 };
const HEALTHY = (Object.keys(EVENTS) as EventName[]).filter((it) => EVENTS[it].application);

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

const runOf = (event: EventName): Run => ({ event, setting: "quiet", seed: 1, seconds: EVENTS[event].seconds });
const isLong = ({ workMs }: Visit): boolean => workMs > 1_000;

async function finished<T>(work: Promise<T>): Promise<T> {
  await vi.runAllTimersAsync();
  return work;
}

/** Returns the figures, and the number of visits that pass `test`. `ask` usually asks the first copy. */
async function behind(event: EventName, proxy: Proxy, test: (visit: Visit) => unknown = isLong) {
  const scene = new Scene(runOf(event));
  const playing = scene.play((visit, message) => {
    const ask = async (copy = scene.copies[0]): Promise<Answer> => ({
      status: await scene.serve(copy, visit.path, message.headers[VISIT_HEADER]),
      copy: copy.id,
    });
    return proxy(ask, visit, scene, message);
  });
  const outcomes = await finished(playing);
  const control = await finished(new Scene(scene.run).playDirectly());
  const { movedRequests, doubled, retried, cut } = resultOf(scene.run, outcomes, "", OBSERVED, control);
  const count = scene.visits.filter(test).length;
  expect(count).toBeGreaterThan(0);
  return [{ movedRequests, doubled, retried, cut }, count] as const;
}

test.each(HEALTHY)("sent directly, each request of %s arrives once and gets the status of its route", async (event) => {
  const outcomes = await finished(new Scene(runOf(event)).playDirectly());
  expect(outcomes.filter(({ arrivals, status, failsWith = 200 }) => arrivals !== 1 || status !== failsWith)).toEqual(
    [],
  );
  const clients = (until: number): number => new Set(outcomes.flatMap((it) => (it.at < until ? it.person : []))).size;
  expect(clients(0)).toBe(clients(Infinity));
});

test("a call at an equally near copy is moved", async () => {
  const [figures, slow] = await behind("slow-tool-twins", (ask, visit, { copies }) =>
    ask(isLong(visit) ? copies.at(-1) : undefined),
  );
  expect(figures).toEqual({ ...UNNOTICED, movedRequests: slow });
});

test("a write that a proxy ends after 30 s is cut", async () => {
  const [figures, long] = await behind("write-35", (ask) =>
    Promise.race([ask(), sleep(30_000).then(() => ({ status: 504, copy: null }))]),
  );
  expect(figures).toEqual({ ...UNNOTICED, cut: long });
});

test("a second attempt at a route that fails everywhere is retried", async () => {
  const retry: Proxy = (ask, _, { copies }) => ask().then((first) => (first.status === 200 ? first : ask(copies[1])));
  const [figures, failing] = await behind("read-route-503", retry, ({ failsAt }) => failsAt);
  expect(figures).toEqual({ ...UNNOTICED, retried: failing });
});

test.each([
  { afterMs: 3_000, isFrozen: false, isDoubled: true },
  { afterMs: 2_000, isFrozen: true, isDoubled: true },
  { afterMs: 3_000, isFrozen: true, isDoubled: false },
])("a second read after $afterMs ms, frozen: $isFrozen, is doubled: $isDoubled", async (it) => {
  const [figures, long] = await behind("export-20", (ask, visit, { copies }) => {
    if (!isLong(visit)) return ask();
    if (it.isFrozen) copies[0].suffer({ isFrozen: true });
    void sleep(it.afterMs).then(() => ask(copies[1]));
    void sleep(40_000 - visit.at).then(() => copies[0].suffer({}));
    return ask();
  });
  expect(figures.doubled).toBe(it.isDoubled ? long : 0);
});

test("a tab that gets its scripts from another build is cut, unless a cookie leads it to its own", async () => {
  const isScript = ({ path }: Visit): boolean => path.startsWith(SCRIPTS);
  const release =
    (setsCookie: boolean): Proxy =>
    async (ask, visit, { canary }, { headers }) => {
      const isNew = setsCookie && isScript(visit) ? headers.cookie?.includes("build=new") : visit.at >= 0;
      const isNewPage = isNew && headers["sec-fetch-dest"] === "document";
      return { ...(await ask(isNew ? canary : undefined)), setCookies: isNewPage ? ["build=new; Path=/"] : [] };
    };
  const [unaware] = await behind("open-tabs", release(false), isScript);
  expect(unaware.cut).toBeGreaterThan(10);
  expect((await behind("open-tabs", release(true), isScript))[0]).toEqual(UNNOTICED);
});
