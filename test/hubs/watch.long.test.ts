/** Hubs and clusters watched through an edge, on the real runtime. */
import type { JWTPayload } from "jose";
import { afterAll, beforeAll, expect, test } from "vitest";
import { events } from "../../client/event-stream.ts";
import { until } from "../planet/local-planet.ts";
import { everyoneAlive, everyoneSynced, registration } from "./answers.ts";
import { call, Planet, type Region, SOON, userToken } from "./region.ts";

interface Heard {
  readonly id: string | null;
  readonly event: string;
  readonly data: Readonly<Record<string, unknown>>;
}

/** A watch client that records the events it receives. */
class Watcher {
  readonly heard: Heard[] = [];
  last: string | null = null;
  readonly #gone: AbortController;

  private constructor(response: Response, gone: AbortController) {
    this.#gone = gone;
    void this.#listen(response.body as unknown as AsyncIterable<Uint8Array>);
  }

  static async open(region: Region, query: string, last?: string, claims: JWTPayload = {}): Promise<Watcher> {
    const token = await userToken("viewer", "test", claims);
    const headers = { authorization: `Bearer ${token}`, ...(last && { "last-event-id": last }) };
    const gone = new AbortController();
    const response = await fetch(new URL(`/api/watch?${query}`, region.url), { headers, signal: gone.signal });
    expect(response.status).toBe(200);
    return new Watcher(response, gone);
  }

  async #listen(stream: AsyncIterable<Uint8Array>): Promise<void> {
    try {
      for await (const { id, event, data } of events(stream)) {
        this.last = id ?? this.last;
        if (event !== null) this.heard.push({ id, event, data: JSON.parse(data ?? "null") });
      }
    } catch (error) {
      if (!this.#gone.signal.aborted) throw error;
    }
  }

  /** Returns the events of one cluster or hub as `type state`. */
  of(name: string): string[] {
    const theirs = this.heard.filter(({ data }) => data.cluster_id === name || data.hub_id === name);
    return theirs
      .filter(({ data }) => (data.cluster_id ?? name) === name)
      .map(({ data }) => `${data.type} ${data.state}`);
  }

  hears(name: string, what: string): Promise<true> {
    return until(`${what} of ${name}`, SOON, async () => this.of(name).includes(what));
  }

  close(): void {
    this.#gone.abort();
  }
}

let planet: Planet;
let us: Region;
let eu: Region;

beforeAll(async () => {
  planet = await Planet.start(["us-east", "eu-west"]);
  [us, eu] = [planet.region("us-east"), planet.region("eu-west")];
  await Promise.all([call(us, "/health"), call(eu, "/health")]);
  await everyoneAlive(us, 5);
  // Watch positions are specific to one hub, and the edge uses another hub until the nearest is synced.
  await everyoneSynced(us, ["local-nyc"]);
}, 60_000);

afterAll(() => planet?.stop());

const register = (id: string, namespace = "default") =>
  call(us, "/api/clusters", {
    method: "POST",
    role: "operator",
    body: { ...registration(id, "us-east", "shop"), namespace },
  });
const remove = (id: string) => call(us, `/api/clusters/${id}`, { method: "DELETE", role: "operator" });

test("a registration, drain and removal are delivered once and in order, also after reconnecting", async () => {
  const { body } = await call(us, "/api/registry/status", { role: "viewer" });
  const { catalog_version } = body as { catalog_version: number };
  await register("c1");
  const watcher = await Watcher.open(us, `kinds=clusters&since=${catalog_version}`);
  await watcher.hears("c1", "put passing");
  await call(us, "/api/clusters/c1/drain", { method: "POST", role: "operator" });
  await watcher.hears("c1", "put draining");
  watcher.close();
  await remove("c1");
  await register("c2");
  const again = await Watcher.open(us, "kinds=clusters", watcher.last ?? "");
  await again.hears("c2", "put passing");
  expect([...watcher.of("c1"), ...again.of("c1")]).toEqual(["put passing", "put draining", "delete undefined"]);
  again.close();
});

test("a watch of a service follows the clusters that offer it in the token's namespaces, also after reconnecting", async () => {
  const offer = (id: string, service: string, namespace = "post") =>
    call(us, "/api/clusters", {
      method: "POST",
      role: "operator",
      body: { ...registration(id, "us-east", service), namespace },
    });
  const open = (last?: string) =>
    Watcher.open(us, "kinds=clusters&service=mail&since=0", last, { namespaces: ["post"] });
  const all = await Watcher.open(us, "kinds=clusters");
  await Promise.all([
    offer("stops", "mail"),
    offer("begins", "fax"),
    offer("never", "fax"),
    offer("foreign", "mail", "x"),
  ]);
  for (const id of ["stops", "begins", "never", "foreign"]) await all.hears(id, "put passing");
  const first = await open();
  await offer("begins", "mail");
  await first.hears("begins", "put passing");
  first.close();
  await Promise.all([offer("stops", "fax"), remove("never"), remove("foreign")]);
  const second = await open(first.last ?? "");
  await second.hears("stops", "delete undefined");
  await remove("begins");
  await second.hears("begins", "delete undefined");
  const heard = [...first.heard, ...second.heard].filter(({ event }) => event === "clusters");
  expect(heard.map(({ data }) => `${data.type} ${data.cluster_id}`)).toEqual([
    "put stops",
    "put begins",
    "delete stops",
    "delete begins",
  ]);
  for (const watcher of [all, second]) watcher.close();
  await remove("stops");
  expect((await call(us, "/api/watch?kinds=hubs&service=mail", { role: "viewer" })).status).toBe(400);
});

test("a stream marks the end of its initial snapshot and omits other namespaces", async () => {
  await register("theirs", "team-b");
  const all = await Watcher.open(us, "kinds=hubs,clusters&since=0");
  await until("the whole", SOON, async () => all.heard.find(({ event }) => event === "complete"));
  expect(all.heard.filter(({ event }) => event === "hubs").length).toBe(5);
  await all.hears("theirs", "put passing");
  const limited = await Watcher.open(us, "kinds=clusters&since=0", undefined, { namespaces: ["team-a"] });
  await register("ours", "team-a");
  await limited.hears("ours", "put passing");
  await remove("theirs");
  await all.hears("theirs", "delete undefined");
  await remove("ours");
  await limited.hears("ours", "delete undefined");
  expect(limited.of("theirs")).toEqual([]);
  all.close();
  limited.close();
});

test("one stream carries strong keys, hubs and clusters, and reports a failed region", async () => {
  const watcher = await Watcher.open(us, "kinds=state,hubs&prefix=x/");
  await call(us, "/api/state/x/y", { method: "PUT", role: "operator", body: 1 });
  await until("the key", SOON, async () => watcher.heard.find(({ event }) => event === "state"));
  await eu.stop();
  await watcher.hears("regional-eu", "put failed");
  // The edge may switch hubs if one answers slowly.
  expect(watcher.last).toMatch(/^\d+,\d+@(global-hub|regional-us|local-nyc)$/);
  watcher.close();
  await eu.start();
});

test("watching from an unknown version tells the client to restart", async () => {
  for (const since of ["1", "7@local-nyc", "7@regional-eu"]) {
    const { status, body } = await call(us, `/api/watch?kinds=clusters&since=${since}`, { role: "viewer" });
    expect({ status, body }).toMatchObject({ status: 410, body: { code: "compacted" } });
  }
});

async function ticketFor(path: string, role: "viewer" | "operator" = "viewer"): Promise<string> {
  const { status, body } = await call(us, "/api/tickets", { method: "POST", role, body: { path } });
  expect(status).toBe(201);
  return (body as { path: string }).path;
}

test("a ticket opens one stream, in any region", async () => {
  for (const region of [us, eu]) {
    const path = await ticketFor("/api/watch?kinds=hubs,state&since=0");
    const stream = await fetch(new URL(path, region.url));
    expect(stream.headers.get("content-type")).toContain("text/event-stream");
    await stream.body?.cancel();
    for (const again of [us, eu]) expect(await call(again, path)).toMatchObject({ body: { code: "invalid_ticket" } });
  }
});

test("a ticket opens a WebSocket with the permissions of its token", async () => {
  const opens = async (role: "viewer" | "operator") => {
    const socket = new WebSocket(new URL(await ticketFor("/api/agent", role), eu.url).href);
    const { type } = await new Promise<Event>((resolve) => {
      socket.addEventListener("open", resolve);
      socket.addEventListener("error", resolve);
    });
    socket.close();
    return type;
  };
  expect([await opens("viewer"), await opens("operator")]).toEqual(["error", "open"]);
});

test("a ticket is refused for another path or method, and when it was altered", async () => {
  const path = await ticketFor("/api/clusters", "operator");
  const refused = { status: 403, body: { code: "invalid_ticket" } };
  expect(await call(us, path.replace("clusters", "status"))).toMatchObject(refused);
  expect(await call(us, path, { method: "POST" })).toMatchObject(refused);
  expect(await call(us, path.slice(0, -4))).toMatchObject(refused);
  expect((await call(us, path)).status).toBe(200);
});

test("watchers that share a poll lose nothing when the first one leaves, and are revoked one by one", async () => {
  const write = async (value: number, to: readonly Watcher[]) => {
    await call(us, "/api/state/shared/k", { method: "PUT", role: "operator", body: value });
    await until(`value ${value}`, SOON, async () => to.every(({ heard }) => heard.length >= value));
  };
  const open = (jti: string) => Watcher.open(us, "kinds=state&prefix=shared/", undefined, { jti });
  const leaving = await open("leaving");
  const staying = await open("staying");
  const revoked = await open("revoked");
  leaving.close();
  await write(1, [staying, revoked]);
  const revocation = await call(us, "/admin/revocations", {
    method: "POST",
    role: "admin",
    body: { token_id: "revoked" },
  });
  expect(revocation.status).toBe(201);
  await write(2, [staying, revoked]);
  await write(3, [staying]);
  expect(staying.heard.map(({ data }) => data.value)).toEqual([1, 2, 3]);
  expect(revoked.heard.map(({ data }) => data.value ?? data.code)).toEqual([1, "token_revoked"]);
  staying.close();
});
