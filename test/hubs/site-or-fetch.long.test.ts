/** An application works behind `mpreg.fetch` as it does behind a site. `site-or-fetch/differences.ts` lists the exceptions. */
import { createHash } from "node:crypto";
import type { IncomingMessage } from "node:http";
import { createConnection } from "node:net";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { until } from "../planet/local-planet.ts";
import { DIFFERENCES, matches, NONE, type Row } from "./site-or-fetch/differences.ts";
import { EXCHANGES, type Exchange, KINDS } from "./site-or-fetch/exchanges.ts";
import { Lab, WAYS, type Way } from "./site-or-fetch/lab.ts";
import { type Got, visit } from "./site-or-fetch/visitor.ts";

/** The fields of what the copies and the visitor have seen. */
type Seen = Map<string, string>;

const lab = new Lab();
let visitors = 0;

async function send(way: Way, exchange: Exchange): Promise<Got> {
  const { scheme = "https", kind = "plain", path = "/", answer } = exchange;
  const host = `${kind}.shop.example`;
  // Cloudflare would add the address.
  const headers = { host, "cf-connecting-ip": "203.0.113.9", "x-request-id": "r1", ...exchange.headers };
  lab.received.length = 0;
  lab.answer = answer ?? ((response, { copy }) => response.end(copy));
  const got = await visit(lab.doors[way], `${scheme}://${host}${path}`, { ...exchange, headers });
  return exchange.decode ? { ...got, body: exchange.decode(got.body) } : got;
}

beforeAll(async () => {
  await lab.start(KINDS);
  for (const way of WAYS)
    await until(`${way} serves`, 45_000, async () => (await send(way, { kind: "twins" })).response.statusCode === 200);
});
afterAll(() => lab.stop());

function textOf(body: Buffer): string {
  const text = body.toString("latin1");
  return /^[ -~\n]{0,1000}$/.test(text) ? text : `${body.length} bytes ${createHash("md5").update(body).digest("hex")}`;
}

function addHeaders(seen: Seen, side: string, { headersDistinct }: IncomingMessage): void {
  for (const [name, values] of Object.entries(headersDistinct)) seen.set(`${side} ${name}`, values?.join(" & ") ?? "");
}

/** Replaces the values that are random, or that name the way's own service. */
function normalised(seen: Seen): Seen {
  const plain = (value: string): string =>
    value
      .replace(/[\da-f]{8}-[\da-f-]{27}/g, "UUID")
      .replace(/mpreg-[\da-f]{8}=[\w-]{48}/, "AFFINITY")
      .replace(/^[\w+/]{22}==$/, "NONCE")
      .replace(/\b(site|declared|registered|http)-(?=[a-z])/g, "WAY-")
      .replace(/:\d{5}\b/g, ":PORT")
      .replaceAll("\n", " ");
  return new Map([...seen].map(([field, value]) => [field, plain(value)]));
}

function seenIn({ response, body, isWhole }: Got): Seen {
  const last = lab.received.at(-1);
  const copies = lab.received.map(({ copy }) => copy);
  // After a reset, the runtime itself repeats a GET on each idle connection that it has.
  const seen: Seen = new Map([["copies", [...(last?.request.method === "GET" ? new Set(copies) : copies)].join()]]);
  if (last) {
    seen.set("copy's request", `${last.request.method} ${last.request.url}`).set("copy's body", textOf(last.body));
    addHeaders(seen, "copy's", last.request);
  }
  seen.set("visitor's status", `${response.statusCode} ${response.statusMessage}`);
  seen.set("visitor's body", isWhole ? textOf(body) : "broken");
  addHeaders(seen, "visitor's", response);
  return normalised(seen);
}

function rowsOf(exchange: string, seen: ReadonlyMap<Way, Seen>): Row[] {
  const ofSite = seen.get("site") as Seen;
  return [...seen].flatMap(([way, own]) =>
    [...new Set([...ofSite.keys(), ...own.keys()])]
      .filter((field) => ofSite.get(field) !== own.get(field))
      .map((field) => ({ way, exchange, field, site: ofSite.get(field) ?? NONE, fetch: own.get(field) ?? NONE })),
  );
}

test("a site and mpreg.fetch differ only in what is listed", async () => {
  const rows: Row[] = [];
  for (const [name, given] of Object.entries(EXCHANGES)) {
    const exchange = { ...given, headers: { "user-agent": `visitor ${++visitors}`, ...given.headers } };
    // An isolate samples the first request of a visitor, but not one that follows at once.
    const rounds = exchange.arrives ? [name, `${name}, again`] : [name];
    const seen = rounds.map(() => new Map<Way, Seen>());
    for (const way of WAYS)
      for (const round of seen) {
        const got = await send(way, exchange).catch((cause) =>
          Promise.reject(new Error(`${way} | ${name}`, { cause })),
        );
        round.set(way, seenIn(got));
        if (way === "site") expect.soft(got.response.statusCode, name).toBe(exchange.status ?? 200);
        const wanted = (way === "http" && exchange.arrivesOverHttp) || exchange.arrives;
        if (wanted) expect.soft(textOf(got.body), `${way} | ${name}`).toBe(textOf(wanted));
      }
    rows.push(...rounds.flatMap((round, at) => rowsOf(round, seen[at] as Map<Way, Seen>)));
  }

  const checks = WAYS.map((way): [Way, Seen] => {
    const check = lab.checks.get(way) as IncomingMessage;
    const seen: Seen = new Map([["copy's request", `${check.method} ${check.url}`]]);
    addHeaders(seen, "copy's", check);
    return [way, normalised(seen)];
  });
  rows.push(...rowsOf("check", new Map(checks)));

  const listed = DIFFERENCES.flatMap((difference) => difference.rows);
  const unlisted = rows.filter((row) => !listed.some((pattern) => matches(pattern, row)));
  const outdated = listed.filter((pattern) => !rows.some((row) => matches(pattern, row)));
  expect({ unlisted: unlisted.slice(0, 10), outdated }).toEqual({ unlisted: [], outdated: [] });
});

test.each([
  [["registered"]],
  [["http"]],
  [["site", "declared"]],
  [["edge", "http"]],
  [["site", "edge", "registered"]],
] as const)("a loop through %j ends", async (doors) => {
  const answer: Exchange["answer"] = async (response, { request, attempt }) => {
    const door = doors[attempt % doors.length] as Way | "edge";
    const url = door === "edge" ? "/proxy/registered-loop/" : "https://loop.shop.example/";
    const { response: next } = await visit(lab.doors[door], url, { headers: request.headers });
    response.writeHead(next.statusCode as number).end();
  };
  const { response } = await send(doors[0] === "edge" ? "http" : doors[0], { kind: "loop", answer });
  expect(response.statusCode).toBe(508);
  expect(lab.received.length).toBeLessThanOrEqual(3 * doors.length + 1);
});

test.each(WAYS)("a chunked upload that breaks off reaches no copy as a whole one: %s", async (way) => {
  for (const end of ["destroy", "resetAndDestroy"] as const) {
    const socket = createConnection(lab.doors[way], "127.0.0.1").on("error", () => undefined);
    socket.write("PUT https://plain.shop.example/half HTTP/1.1\r\nhost: plain.shop.example\r\n");
    socket.write("transfer-encoding: chunked\r\n\r\n4\r\nhalf\r\n");
    // Later requests show that the earlier one has passed every Worker.
    await send(way, { method: "PUT", body: ["whole"] });
    socket[end]();
    await send(way, { method: "PUT", body: Array(10).fill("a") });
    expect(lab.received.map(({ request }) => request.url)).toEqual(["/"]);
  }
});

describe("of two equal copies", () => {
  const ADDRESSES = Array.from({ length: 16 }, (_, at) => `198.51.100.${at}`);

  /** Returns the copy that has answered, and the affinity cookie that the visitor has got. */
  async function copyFor(way: Way, address: string, cookie = "", path = "/"): Promise<[string, string | undefined]> {
    const headers = { "cf-connecting-ip": address, cookie };
    const { body, response } = await send(way, { kind: "twins", path, headers });
    return [String(body), response.headers["set-cookie"]?.[0]?.split(";")[0]];
  }

  async function copiesFor(way: Way, cookie = "", path = "/"): Promise<string> {
    let copies = "";
    for (const address of ADDRESSES) copies += (await copyFor(way, address, cookie, path))[0];
    return copies;
  }

  test.each(["registered", "http"] as const)("the address chooses one, if the service is %s", async (way) => {
    const copies = await copiesFor(way);
    expect(new Set(copies)).toEqual(new Set("ab"));
    expect(await copiesFor(way)).toBe(copies);
  });

  test("that choice is no sticky one, and a replay repeats it", async () => {
    const { response, body } = await send("registered", { kind: "twins" });
    const param = { id: response.headers["x-mpreg-decision"] as string };
    const replay = await until("the hub has the decision", 45_000, () =>
      lab.mpreg.call(({ api }) => api.decisions[":id"].replay.$post({ param })),
    );
    expect(replay).toMatchObject({ chosen: { cluster_id: `registered-twins-${body}` }, selection: { by: "spread" } });
    const kept = await lab.mpreg.call(({ api }) => api.decisions[":id"].$get({ param }));
    expect(JSON.stringify(kept)).not.toContain("203.0.113");
  });

  test("a sticky key of any length chooses one, and an empty one is ignored", async () => {
    const copies = await copiesFor("http", "", `/?x-mpreg-sticky=${"session.".repeat(400)}`);
    expect(copies).toMatch(/^(a{16}|b{16})$/);
    expect(await copiesFor("http", "", "/?x-mpreg-sticky=")).toBe(await copiesFor("http"));
  });

  test("the affinity cookie chooses one, but gives way to a sticky key and to a filter", async () => {
    const [copy, cookie] = await copyFor("declared", "203.0.113.1");
    expect(await copiesFor("declared", cookie)).toBe(copy.repeat(16));
    expect(await copyFor("declared", "203.0.113.2", cookie)).toEqual([copy, undefined]);
    const bySticky = new Set<string>();
    for (const key of ADDRESSES) bySticky.add(`${await copyFor("declared", key, cookie, `/?x-mpreg-sticky=${key}`)}`);
    expect(bySticky).toEqual(new Set(["a,", "b,"]));
    const without = (id: string) => copiesFor("declared", cookie, `/?x-mpreg-exclude=declared-twins-${id}`);
    expect(await without("unknown")).toBe(copy.repeat(16));
    expect(await without(copy)).not.toContain(copy);
    const elsewhere = { kind: "twins", path: "/?x-mpreg-jurisdiction=eu", headers: { cookie } } as const;
    expect([(await send("declared", elsewhere)).response.statusCode, lab.received]).toEqual([503, []]);
  });

  test("a draining one keeps its sessions for drain_time", async () => {
    const way = "declared";
    const [copy, cookie] = await copyFor(way, "203.0.113.1");
    const param = { id: `${way}-twins-${copy}` };
    await lab.mpreg.call(({ api }) => api.clusters[":id"].drain.$post({ param, json: {} } as never));
    await until("new visitors avoid it", 45_000, async () => (await copyFor(way, "203.0.113.1"))[0] !== copy);
    expect(await copyFor(way, "203.0.113.1", cookie)).toEqual([copy, undefined]);
    // The session stays even if no copy takes new visitors.
    const other = { id: `${way}-twins-${copy === "a" ? "b" : "a"}` };
    await lab.mpreg.call(({ api }) =>
      api.clusters[":id"].drain.$post({ param: other, json: { force: true } } as never),
    );
    await until(
      "new visitors are refused",
      45_000,
      async () => (await send(way, { kind: "twins" })).response.statusCode === 503,
    );
    expect(await copyFor(way, "203.0.113.1", cookie)).toEqual([copy, undefined]);
    await lab.mpreg.call(({ api }) => api.clusters[":id"].undrain.$post({ param: other } as never));
    await until(
      "new visitors are served",
      45_000,
      async () => (await send(way, { kind: "twins" })).response.statusCode === 200,
    );
    await lab.declare({ ...KINDS, twins: { ...KINDS.twins, rules: { affinity: "cookie", drain_time_ms: 0 } } });
    const moved = await until("the session moves", 45_000, async () => {
      const got = await copyFor(way, "203.0.113.1", cookie);
      return got[0] !== copy && got;
    });
    expect(moved[1]).toMatch(/^__Host-mpreg-/);
  });
});
