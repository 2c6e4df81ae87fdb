/** Every method of the client, with its result in each runtime. In a Worker, each step is a request of its own. */
import type { Change, Client, Held, LiveView, RegisteredCluster } from "../../../client/index.ts";
import { pause, sleep } from "../../../lib/waits.ts";

/** The handles and the last failure, which a program keeps between its steps. */
interface Kept {
  view: LiveView;
  watch: AsyncGenerator<Change, void>;
  cluster: RegisteredCluster;
  held: Held;
  failure: string;
}

interface Step {
  /** `id` is unique to the row and the runtime. */
  run(mpreg: Client, id: string, kept: Kept): unknown;
  /** An expression stands for a text or for the message of an error. */
  readonly is: unknown;
  /** The result after the request of an earlier step has ended. */
  readonly inWorker?: unknown;
  /** The step is repeated until it has the result. */
  readonly isEventual?: true;
}

interface Row {
  /** It names the methods that the row covers. */
  readonly title: string;
  readonly steps: readonly Step[];
  /** The error of the first step with `mpreg/worker`. */
  readonly refusal?: RegExp;
}

const CACHED = { maxAgeMs: 60_000 };
const clusterOf = (id: string) => ({
  cluster_id: id,
  endpoints: [{ url: "tcp://127.0.0.1:9" }],
  services: [{ name: id }],
});
const cached = (is: unknown): Step => ({ run: async ({ state }, id) => (await state.get(id, CACHED))?.value, is });
const flag = (is: number): Step => ({ run: ({ state }, id) => state.flag(id, 0), is, isEventual: true });
const put = (value: number): Step => ({ run: ({ state }, id) => state.put(id, value), is: { value } });
/** A method without a state, in two requests. */
const twice = (title: string, run: Step["run"], is: unknown): Row => ({
  title,
  steps: [
    { run, is },
    { run, is },
  ],
});

export const ROWS: readonly Row[] = [
  {
    title: "get with maxAgeMs sees put, update, transaction and delete",
    steps: [
      cached(null),
      put(1),
      cached(1),
      { run: ({ state }, id) => state.update<number>(id, (n = 0) => n + 1), is: { value: 2 } },
      cached(2),
      { run: ({ state }, key) => state.transaction({ writes: [{ op: "put", key, value: 3 }] }), is: {} },
      cached(3),
      { run: ({ state }, id) => state.delete(id), is: {} },
      cached(null),
    ],
  },
  {
    title: "flag has its fallback, and then follows the key",
    steps: [flag(0), put(1), flag(1), { run: ({ state }, id) => state.delete(id), is: {} }, flag(0)],
  },
  {
    title: "get takes over a read that nobody has waited for",
    steps: [put(1), { run: ({ state }, id) => void state.get(id, CACHED), is: null }, cached(1)],
  },
  {
    title: "get with maxAgeMs sees a write that nobody has waited for",
    steps: [
      cached(null),
      { run: ({ state }, id) => Promise.race([state.put(id, 1), sleep(3)]).then(() => null), is: null },
      { run: ({ state }, id) => state.get(id, CACHED).then(() => sleep(1_000)), is: null },
      {
        run: async ({ state }, id) => (await state.get(id))?.value === (await state.get(id, CACHED))?.value,
        is: true,
        isEventual: true,
      },
    ],
  },
  {
    title: "apply and list",
    steps: [
      { run: ({ state }, id) => state.apply(`${id}-n`, { type: "counter", op: "increment" }), is: { value: 1 } },
      put(7),
      { run: async ({ state }, id) => (await state.list(id).next()).value, is: { value: 7 } },
    ],
  },
  {
    title: "lock excludes, and its keys end with it",
    steps: [
      ...[3, 6].map(
        (is): Step => ({
          async run({ lock, state }, id) {
            const add = async (): Promise<number> =>
              (await state.put(id, ((await state.get<number>(id))?.value ?? 0) + 1)).value;
            return Math.max(...(await Promise.all([1, 2, 3].map(() => lock(`${id}-lock`, add)))));
          },
          is,
        }),
      ),
      {
        run: ({ lock, state }, id) =>
          lock(`${id}-lock`, async ({ lease }) => {
            await state.put(id, 1, { lease });
            await state.put(id, 2, { keepLease: true });
            return state.get(id, CACHED);
          }),
        is: { value: 2 },
      },
      cached(null),
    ],
  },
  {
    title: "a lock that outlives its step is kept, or its signal is aborted",
    steps: [
      {
        run: ({ lock }, id, kept) =>
          new Promise<void>((resolve, reject) => {
            const work = (held: Held): Promise<boolean> => {
              kept.held = held;
              resolve();
              return pause(Infinity, held.signal);
            };
            lock(id, work, { ttlMs: 9_000 }).catch(reject);
          }),
        is: null,
      },
      { run: (_, __, { held }) => sleep(6_500).then(() => held.signal.aborted), is: false, inWorker: true },
      { run: ({ state }, id) => state.delete(id).then(() => true), is: true },
      { run: (_, __, { held }) => held.signal.throwIfAborted(), is: /is lost/, isEventual: true },
    ],
  },
  {
    ...twice(
      "lead and leader",
      async ({ lead, leader }, id) => {
        const stop = new AbortController();
        await lead(id, async () => stop.abort(await leader(id)), { id: "me", signal: stop.signal });
        return stop.signal.reason;
      },
      { id: "me" },
    ),
    refusal: /Use lock/,
  },
  {
    title: "follow goes on, or says that it is not current",
    refusal: /maxAgeMs/,
    steps: [
      {
        run: async ({ state }, id, kept) => Object.assign(kept, { view: await state.follow(id) }).view.isCurrent,
        is: true,
      },
      put(1),
      {
        run: (_, id, { view }) => [view.isCurrent, view.get(id)?.value],
        is: [true, 1],
        inWorker: [false, null],
        isEventual: true,
      },
      {
        run: async ({ state }, id, { view }) => (await Promise.all([view.changes().next(), state.put(id, 2)]))[0].value,
        is: { value: 2 },
        inWorker: /maxAgeMs/,
      },
      { run: (_, __, { view }) => view.close().then(() => view.isCurrent), is: false },
    ],
  },
  {
    title: "watch resumes, or throws if a read was left open",
    steps: [
      {
        run: ({ watch }, prefix, kept) =>
          Object.assign(kept, { watch: watch({ kinds: ["state"], prefix, snapshot: true }) }).watch.next(),
        is: { value: { kind: "complete" } },
      },
      ...[1, 2].flatMap((value): Step[] => [
        put(value),
        { run: (_, __, { watch }) => watch.next(), is: { value: { value } } },
      ]),
      { run: (_, __, { watch }) => void watch.next(), is: null },
      put(3),
      put(4),
      { run: (_, __, { watch }) => watch.next(), is: { value: { value: 4 } }, inWorker: /the option since/ },
      { run: (_, __, { watch }) => watch.return(), is: { done: true } },
    ],
  },
  {
    title: "register goes on, or reports that its heartbeats have stopped",
    refusal: /health check/,
    steps: [
      {
        async run({ register }, id, kept) {
          kept.cluster = await register(clusterOf(id), {
            failed: (error) => Object.assign(kept, { failure: String(error) }),
          });
          return kept.cluster.isCurrent;
        },
        is: true,
      },
      { run: (_, __, { cluster }) => sleep(1_500).then(() => cluster.isCurrent), is: true, inWorker: false },
      { run: (_, __, { failure }) => failure, is: null, inWorker: /health check/ },
      { run: (_, __, { cluster }) => cluster.close(), is: null },
      {
        run: ({ call }, id) => call(({ api }) => api.clusters[":id"].$get({ param: { id } })),
        is: /cluster_unknown/,
        isEventual: true,
      },
    ],
  },
  {
    title: "route follows the changes that call makes, and local routing stays local",
    steps: [9, 10].flatMap((port): Step[] => {
      const url = `tcp://127.0.0.1:${port}`;
      const json = (id: string) => ({ ...clusterOf(id), endpoints: [{ url }] });
      const route: Step["run"] = async (mpreg, service) => {
        const { chosen, decision_id } = await mpreg.route({ service });
        return [chosen.url, service.startsWith("small") || decision_id.startsWith("local-")];
      };
      return [
        { run: ({ call }, id) => call(({ api }) => api.clusters.$post({ header: {}, json: json(id) })), is: {} },
        { run: route, is: [url, true], isEventual: true },
      ];
    }),
  },
  twice(
    "fetch forwards a Request",
    async (mpreg) => {
      const init = { method: "POST", body: "two books", headers: { authorization: "Bearer customer" } };
      return (await mpreg.fetch("checkout", new Request("https://shop.example/orders?n=2", init))).json();
    },
    { method: "POST", url: "/orders?n=2", body: "two books", headers: { authorization: "Bearer customer" } },
  ),
  twice(
    "fetch follows a redirect",
    async (mpreg) => (await mpreg.fetch("checkout", "/login", { method: "POST", body: "me" })).json(),
    { method: "GET", url: "/basket" },
  ),
  twice("incidents", (mpreg) => mpreg.incidents(), { next_cursor: null }),
  twice("incident", (mpreg) => mpreg.incident("none"), /incident_unknown/),
  twice("endIncident", (mpreg) => mpreg.endIncident("none"), /incident_unknown/),
  twice("simulate", async (mpreg) => (await mpreg.simulate({ drain: ["dublin"] })).moves.length > 0, true),
  twice("weakSpots", async (mpreg) => Array.isArray((await mpreg.weakSpots()).weak_spots), true),
  twice(
    "exportSites and applySites",
    async (mpreg) => mpreg.applySites((await mpreg.exportSites()).declaration, { dryRun: true }),
    { changes: [] },
  ),
  twice("rollBackSites", (mpreg) => mpreg.rollBackSites(), /version/),
  twice("sites", (mpreg) => mpreg.sites(), { sites: [] }),
  twice("siteVersions", (mpreg) => mpreg.siteVersions(), { versions: [] }),
  twice("activeServices", (mpreg) => mpreg.activeServices(), { services: [] }),
  twice("readmit", (mpreg) => mpreg.readmit("checkout", "dublin"), /service_unknown/),
  twice("promote", (mpreg) => mpreg.promote("checkout", "dublin"), /service_unknown/),
  twice("reportPromotion", (mpreg) => mpreg.reportPromotion("checkout", {} as never), /400/),
  twice("notifications", (mpreg) => mpreg.notifications(), { receivers: [] }),
  twice("testNotifications", (mpreg) => mpreg.testNotifications(), /404/),
  twice("dnsRecords", (mpreg) => mpreg.dnsRecords(), { hosts: [] }),
  twice("pauseDns", (mpreg) => mpreg.pauseDns(), /404/),
  twice("resumeDns", (mpreg) => mpreg.resumeDns(), /404/),
  twice("traffic", (mpreg) => mpreg.traffic(), { total: {} }),
  twice("startCanary", (mpreg) => mpreg.startCanary("checkout", {} as never), /400/),
  twice("canaries", (mpreg) => mpreg.canaries(), []),
  twice("stopCanary", (mpreg) => mpreg.stopCanary("checkout"), /404/),
  twice("clearCanary", (mpreg) => mpreg.clearCanary("checkout"), /404/),
];

/** The result runs one step, and returns its value as JSON would carry it, or its error as a text. */
export function stepsOf(host: string, mpreg: Client): (row: number, step: number) => Promise<unknown> {
  const kept = ROWS.map(() => ({}) as Kept);
  return async (row, step) => {
    try {
      const result = await ROWS[row]?.steps[step]?.run(mpreg, `${host}-${row}-x`, kept[row] as Kept);
      return JSON.parse(JSON.stringify(result ?? null));
    } catch (error) {
      return String(error);
    }
  };
}
