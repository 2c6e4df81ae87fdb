import { describe, expect, test } from "vitest";
import { hash32, Random } from "../../base/random.ts";
import { clusterView, hubView, MemoryCatalog } from "../../catalog/routing/testing/memory-catalog.ts";
import { areasOf, contains, hashOfEndpoint } from "../traffic/failure-domains.ts";
import { ejectionsIn } from "../traffic/findings.ts";
import { firstNameOf, kindOfRequest } from "../traffic/kinds.ts";
import type { Sample } from "../traffic/samples.ts";
import { Judge } from "./judge.test-helper.ts";

const FRANKFURT = { latitude: 50.1, longitude: 8.7 };
const ASHBURN = { latitude: 39, longitude: -77.5 };
const SHOP = ["GET /items/*", "GET /cart", "GET /search", "POST /orders", "GET /blog/~", "GET /~/export"];

interface Copy {
  readonly id: string;
  readonly at?: typeof FRANKFURT;
  readonly endpoints?: number;
  readonly record?: object;
  readonly service?: string;
}
interface Place {
  readonly cluster: string;
  readonly service: string;
  readonly url: string;
}
/** A duration in ms, or an error. */
type Outcome = (request: string, place: Place) => number | "failed";

/** Each visit goes to a random endpoint of the given clusters. In a request, `*` stands for a number and `~` for a name. */
function federation(copies: readonly Copy[], { services: usual = ["web"], seed = 1 } = {}) {
  const catalog = new MemoryCatalog().putHub(hubView({ hubId: "hub", at: FRANKFURT }));
  const places = copies.flatMap(({ id, at = FRANKFURT, endpoints = 1, record, service }): Place[] => {
    const services = service ? [service] : usual;
    const urls = Array.from({ length: endpoints }, (_, n) => `https://${id}-${n}.example`);
    const [offered] = clusterView(id, { service: { name: "web" } }).record.services;
    const own = {
      coordinates: at,
      endpoints: urls.map((url) => ({ url, weight: 1 })),
      services: services.map((name) => ({ ...offered, name })),
    };
    catalog.putCluster(clusterView(id, { record: { ...own, ...record } as object }));
    return services.flatMap((service) => urls.map((url) => ({ cluster: id, service, url })));
  });
  const judge = new Judge(catalog);
  const random = new Random(seed);
  let id = 0;
  let now = 1_000_000;
  const pending: Sample[] = [];
  const cautioned = new Set<string>();
  const findings = () => judge.health.findings(now);
  const visit = (
    count: number,
    where: RegExp,
    requests: readonly string[],
    outcome: Outcome,
    more?: Partial<Sample>,
  ) => {
    for (let n = 0; n < count; n++) {
      now += 500;
      const place = random.pick(places.filter(({ cluster }) => where.test(cluster))) as Place;
      const request = random.pick(requests) as string;
      const name = "abcdefghijklmnopqrstuvwxyz"[random.below(26)]?.repeat(3) as string;
      const [method = "", path = ""] = request.replace("*", `${++id}`).replace("~", name).split(" ");
      const ms = outcome(request, place);
      const sample = {
        ...{ id, at: now, namespace: "default", service: place.service, cluster: place.cluster },
        ...{ endpoint: hash32(place.url), visitor: random.below(40), page: hash32(path) },
        ...{ kind: kindOfRequest(method, path, ""), isDocument: false, isRepeat: false, ...more },
      };
      if (ms === "failed") pending.push({ ...sample, result: "failed", ms: 5 });
      else {
        for (const mark of [1_000, 2_000, 4_000, 8_000, 20_000])
          if (mark < ms) pending.push({ ...sample, result: "waiting", ms: mark });
        pending.push({ ...sample, result: "served", ms });
      }
      const due = pending.filter(({ at, ms }) => at + ms <= now + 100);
      pending.splice(0, Infinity, ...pending.filter((each) => !due.includes(each)));
      judge.report(due, now);
      for (const { state } of findings().cautions ?? []) cautioned.add(state);
    }
  };
  const ejected = () => judge.health.sick.filter(({ isEjected }) => isEjected);
  return { judge, catalog, visit, findings, cautioned, ejected };
}

const quick: Outcome = () => 50;
const TWO = [{ id: "eu" }, { id: "us", at: ASHBURN }];
const SEEDS = [1, 2, 3, 4, 5];

describe("PASSIVE-16: evidence against a copy", () => {
  test.each([
    ["POST /mcp", ["POST /mcp"], 3_000],
    ["POST /mcp", ["POST /mcp"], 35_000],
    ["GET /search", SHOP, 3_000],
    ["GET /blog/~", SHOP, 25_000],
    ["GET /~/export", SHOP, 25_000],
  ])("%s among %j begins to take %i ms at one copy, and nobody is doubted", (route, requests, ms) => {
    for (const seed of SEEDS) {
      const { judge, visit, cautioned } = federation(TWO, { seed });
      visit(120, /eu|us/, requests, quick);
      visit(200, /eu|us/, requests, (request, { cluster }) => (request === route && cluster === "eu" ? ms : 50));
      expect([...cautioned, ...judge.published]).toEqual([]);
    }
  });

  test.each(SHOP)("%s begins to fail, and the copy keeps its visitors while no peer serves it", (route) => {
    for (const seed of SEEDS) {
      const { visit, cautioned, findings } = federation([{ id: "eu", endpoints: seed }, ...TWO.slice(1)], { seed });
      visit(120, /eu/, SHOP, quick);
      visit(200, /eu/, SHOP, (request) => (request === route ? "failed" : 50));
      expect([...cautioned].filter((state) => state !== "failing")).toEqual([]);
      expect(findings().cautions?.some(({ failsAll }) => failsAll)).toBeFalsy();
    }
  });

  test("a route that fails at one copy ejects it if a peer serves that route", () => {
    const { visit, ejected } = federation(TWO);
    const requests = SHOP.slice(0, 2);
    visit(60, /eu|us/, requests, quick);
    visit(120, /eu|us/, requests, (request, { cluster }) => (request === SHOP[0] && cluster === "eu" ? "failed" : 50));
    expect(ejected()).toMatchObject([{ clusterId: "eu" }]);
  });

  test("a copy whose routes all get slow keeps its clients until a peer is quick", () => {
    const { visit, findings } = federation(TWO);
    const requests = SHOP.slice(0, 4);
    visit(120, /eu/, requests, quick);
    visit(20, /eu/, requests, () => 3_000);
    expect(findings().cautions).toMatchObject([{ state: "suspect", clients: expect.arrayContaining([7, 21]) }]);
    visit(12, /eu/, ["GET /broken"], () => "failed");
    expect(findings().cautions).toMatchObject([{ state: "suspect", clients: expect.any(Array) }]);
    visit(3, /us/, requests, quick);
    expect(findings().cautions?.map(({ state, clients }) => [state, clients])).toEqual([["suspect", undefined]]);
  });

  test("a single worker that several links keep busy for 2.8 s each is not doubted, even if a route then fails", () => {
    const { visit, cautioned } = federation(TWO);
    const requests = SHOP.slice(0, 4);
    visit(120, /eu/, requests, quick);
    for (let link = 0; link < 8; link++)
      for (const ms of [2_800, 2_300, 1_800, 1_300, 800, 300, 50, 50]) visit(1, /eu/, requests, () => ms);
    visit(15, /eu/, ["GET /broken"], () => "failed");
    expect([...cautioned]).toEqual([]);
  });

  test("a few slow reads keep no client at a copy that fails all its writes", () => {
    const { visit, findings } = federation(TWO);
    visit(60, /eu/, ["POST /mcp"], quick);
    visit(3, /eu/, ["GET /events"], quick);
    for (let round = 0; round < 4; round++) {
      visit(1, /eu/, ["GET /events"], () => 5_000);
      visit(15, /eu/, ["POST /mcp"], () => "failed");
    }
    expect(findings().cautions?.map(({ state, clients }) => [state, clients])).toEqual([["suspect", undefined]]);
  });

  test("a route that stays quick does not hide that all others take 2 s", () => {
    const { visit, cautioned } = federation(TWO);
    const requests = SHOP.slice(0, 4);
    visit(120, /eu/, [...requests, "GET /ping"], quick);
    for (let round = 0; round < 10; round++) {
      visit(3, /eu/, requests, () => 2_000);
      visit(1, /eu/, ["GET /ping"], quick);
    }
    expect([...cautioned]).toEqual(["suspect"]);
  });

  test("a copy that gets slow again soon after its ejection keeps no client", () => {
    const { judge, visit, findings } = federation(TWO);
    const requests = SHOP.slice(0, 4);
    visit(60, /eu/, requests, quick);
    visit(60, /eu|us/, requests, (_, { cluster }) => (cluster === "eu" ? "failed" : 50));
    visit(60, /eu/, requests, quick);
    expect(judge.states).toEqual(["ejected", "returning"]);
    visit(20, /eu/, requests, () => 3_000);
    expect(findings().cautions?.map(({ state, clients }) => [state, clients])).toEqual([["suspect", undefined]]);
  });

  test("a copy that fails all requests keeps no client", () => {
    const { visit, findings } = federation(TWO);
    visit(60, /eu/, ["POST /mcp"], quick);
    visit(6, /eu/, ["POST /mcp"], () => "failed");
    expect(findings().cautions?.map(({ state, clients }) => [state, clients])).toEqual([["suspect", undefined]]);
  });
});

describe("PASSIVE-15: shared faults", () => {
  const near = (count: number, degrees: number): Copy[] =>
    Array.from({ length: count }, (_, n) => ({ id: `eu${n}`, at: { latitude: 45, longitude: (n % 10) * degrees } }));
  const names = (count: number) => Array.from({ length: count }, (_, n) => `s${n}`);
  const failsInEurope: Outcome = (_, { cluster }) => (cluster === "us" ? 50 : "failed");
  const sizes: [string, Copy[], string[], number][] = [
    ["32 endpoints", [{ id: "eu", endpoints: 32 }], ["web"], 32],
    ["100 services", [{ id: "eu" }], names(100), 100],
    ["10 services at 10 endpoints", [{ id: "eu", endpoints: 10 }], names(10), 100],
    ["30 services with a cluster each", names(30).map((service) => ({ id: `eu-${service}`, service })), names(30), 30],
    ["200 copies in a city", near(200, 0), ["web"], 200],
    ["200 copies on a continent", near(200, 2), ["web"], 200],
  ];

  test.each(sizes)("%s fail, are ejected together, and return together", (_, copies, services, members) => {
    const { judge, visit, findings, ejected } = federation([...copies, { id: "us", at: ASHBURN }], { services });
    const requests = SHOP.slice(0, 4);
    visit(40, /eu/, requests, quick);
    visit(10, /eu/, requests, failsInEurope);
    expect(findings().cautions).toContainEqual(expect.objectContaining({ state: "suspect", share: 0, spared: [] }));
    for (let round = 0; round < 12; round++) for (const where of [/us/, /eu/]) visit(1, where, requests, failsInEurope);
    expect(ejected()).toHaveLength(members);
    expect(judge.published.at(-1)?.length).toBeLessThanOrEqual(3);
    visit(40, /us/, requests, quick);
    visit(12, /eu/, requests, quick);
    expect(judge.health.sick).toEqual([]);
  });

  test("a member that serves is spared, also at other hubs", () => {
    const services = names(8);
    const { judge, catalog, visit, findings, ejected } = federation(TWO, { services });
    const outcome: Outcome = (_, { cluster, service }) => (cluster === "eu" && service !== "s0" ? "failed" : 50);
    visit(40, /eu/, SHOP, quick);
    visit(160, /eu|us/, SHOP, outcome);
    const other = new Judge(catalog, "other");
    other.health.changed("hub", judge.published.at(-1) ?? []);
    other.report([], 1_100_000);
    for (const sick of [ejected(), other.health.sick])
      expect(sick.map(({ service }) => service)).toEqual(services.slice(1));
    const spared = { namespace: "default", service: "s0", cluster: "eu", endpoint: hash32("https://eu-0.example") };
    for (const { cautions } of [findings(), other.health.findings(1_100_000)])
      expect(cautions?.find(({ service }) => service === "")?.spared).toContain(hashOfEndpoint(spared));
  });

  test.each([
    ["serves", /eu/],
    ["has had no visitor", /eu[0-2]/],
  ])("three of a service's only four copies lose their visitors to the one that %s", (_, visited) => {
    const { visit, findings } = federation(near(4, 0));
    visit(40, visited, SHOP, quick);
    visit(80, visited, SHOP, (__, { cluster }) => (cluster === "eu3" ? 50 : "failed"));
    const covers = (id: string) => {
      const name = { namespace: "default", service: "web", cluster: id, endpoint: hash32(`https://${id}-0.example`) };
      const member = { ...name, ...areasOf({ latitude: 45, longitude: 0 }) };
      return findings().cautions?.some(
        (each) => each.trials !== undefined && contains(each, member) && !each.spared?.includes(hashOfEndpoint(name)),
      );
    };
    expect(["eu0", "eu1", "eu2", "eu3"].map(covers)).toEqual([true, true, true, false]);
  });

  test("members that were spared are suspected together when they fail too", () => {
    const { visit, findings, ejected } = federation([{ id: "eu", endpoints: 24 }, ...TWO.slice(1)]);
    const requests = SHOP.slice(0, 4);
    visit(40, /eu/, requests, quick);
    visit(40, /eu|us/, requests, failsInEurope);
    visit(400, /eu/, requests, (_, { url }) => (/-[0-7]\./.test(url) ? "failed" : 50));
    expect(ejected()).toHaveLength(8);
    for (let client = 0; client < 20; client++) visit(1, /eu/, requests, failsInEurope, { visitor: 99 });
    expect(ejected()).toHaveLength(8);
    visit(14, /eu/, requests, failsInEurope);
    expect(findings().cautions).toContainEqual(expect.objectContaining({ endpoint: 0, trials: 0, spared: [] }));
  });

  test("10 services that all fail at 20 copies on a continent are ejected together", () => {
    const { visit, ejected } = federation([...near(20, 2), ...TWO.slice(1)], { services: names(10) });
    const requests = SHOP.slice(0, 4);
    visit(40, /eu/, requests, quick);
    visit(30, /eu/, requests, failsInEurope);
    for (let round = 0; round < 12; round++) for (const where of [/us/, /eu/]) visit(1, where, requests, failsInEurope);
    expect(ejected()).toHaveLength(200);
  });

  test("a service that serves keeps its visitors while all others fail on a continent", () => {
    const { visit, ejected } = federation([...near(10, 2), ...TWO.slice(1)], { services: names(10) });
    const requests = SHOP.slice(0, 4);
    const outcome: Outcome = (request, place) => (/s[0-2]/.test(place.service) ? 50 : failsInEurope(request, place));
    visit(400, /eu/, requests, quick);
    visit(400, /eu[0-2]|us/, requests, outcome);
    expect(new Set(ejected().map(({ service }) => service))).toEqual(new Set(names(10).slice(3)));
  });

  test("a member that two domains spare is published once", () => {
    const services = names(8);
    const { judge, visit } = federation([...near(3, 2), ...TWO.slice(1)], { services });
    const failsAt =
      (where: RegExp, which: RegExp): Outcome =>
      (_, { cluster, service }) =>
        where.test(cluster) && which.test(service) ? "failed" : 50;
    visit(60, /eu/, SHOP, quick);
    visit(200, /eu0|us/, SHOP, failsAt(/eu0/, /s[1-7]/));
    visit(300, /eu|us/, SHOP, failsAt(/eu/, /s[1-7]/));
    const before = judge.published.length;
    visit(40, /eu|us/, SHOP, failsAt(/eu/, /s[1-7]/));
    expect(judge.published.length - before).toBeLessThan(3);
  });

  test("a running canary keeps its visitors beside copies that fail", () => {
    const [offered] = clusterView("", { service: { name: "web", version: "2.0.0" } }).record.services;
    const canary = { id: "new", at: { latitude: 45, longitude: 0 }, record: { services: [offered] } };
    const { judge, visit, findings } = federation([...near(3, 0), canary, ...TWO.slice(1)]);
    judge.splits.web = [
      { version: "2.0.0", tags: [], share: 0.1, canary: "running" },
      { version: null, tags: [], share: 0.9 },
    ];
    visit(40, /eu/, SHOP, quick);
    visit(80, /eu|us/, SHOP, failsInEurope);
    const name = { namespace: "default", service: "web", cluster: "new", endpoint: hash32("https://new-0.example") };
    expect(findings().cautions?.find(({ endpoint }) => endpoint === 0)?.spared).toEqual([hashOfEndpoint(name)]);
  });

  test("an edge stores its copy again when a member is spared", () => {
    const { visit, findings } = federation([{ id: "eu", endpoints: 8 }, ...TWO.slice(1)]);
    visit(40, /eu/, SHOP, quick);
    visit(80, /eu|us/, SHOP, failsInEurope);
    const before = ejectionsIn(findings());
    const covered = findings().cautions?.find(({ endpoint }) => endpoint === 0);
    expect(covered).toMatchObject({ state: "ejected", spared: [] });
    const cautions = findings().cautions?.map((each) => (each.endpoint === 0 ? { ...each, spared: [1] } : each));
    expect(ejectionsIn({ cautions })).not.toBe(before);
  });

  test("one bad endpoint among many is ejected alone", () => {
    const { visit, ejected } = federation([{ id: "eu", endpoints: 8 }], { services: names(4) });
    visit(600, /eu/, SHOP, (_, { url }) => (url.includes("-3.") ? "failed" : 50));
    expect([...new Set(ejected().map(({ url }) => url))]).toEqual(["https://eu-3.example"]);
  });

  test.each(SEEDS)("rare errors at 200 copies doubt nobody (seed %i)", (seed) => {
    const { visit, cautioned } = federation([...near(200, 2), { id: "us", at: ASHBURN }], { seed });
    const random = new Random(seed + 100);
    visit(600, /eu/, SHOP, () => (random.float() < 0.02 ? "failed" : 50));
    expect([...cautioned]).toEqual([]);
  });
});

test.each([
  [{}, true],
  [{ last_resorts: false }, false],
])("PASSIVE-5: with the rules %j, a peer that fails only its check takes over: %s", (rules, isEjected) => {
  const critical = { state: "critical", cause: "check" };
  const { judge, visit, findings } = federation([{ id: "eu" }, { id: "us", at: ASHBURN, record: critical }]);
  judge.rules = rules;
  visit(100, /eu|us/, SHOP, (_, { cluster }) => (cluster === "eu" ? "failed" : 50));
  expect([judge.health.sick, judge.inRecords]).toMatchObject([[{ clusterId: "eu", isEjected }], []]);
  expect(findings().usual_times).toMatchObject([{ lastResorts: ["us"] }]);
});

test("PASSIVE-5: a copy is not ejected in favour of one that no visitor's filter allows", () => {
  const { judge, visit } = federation(TWO);
  judge.filters = [{ filter: [{ name: "exclude", values: ["us"] }], failedAt: 0 }];
  visit(100, /eu|us/, SHOP, (_, { cluster }) => (cluster === "eu" ? "failed" : 50));
  expect(judge.health.sick).toMatchObject([{ clusterId: "eu", isEjected: false }]);
});

test("PASSIVE-3: one sticky key moves nobody while others are served, and does if it is the copy's only one", () => {
  for (const isAlone of [false, true]) {
    const { visit, cautioned } = federation(TWO);
    for (let client = 0; client < 40; client++) {
      visit(2, /eu/, SHOP, () => "failed", { visitor: 99, client });
      if (!isAlone) visit(1, /eu/, SHOP, quick);
    }
    expect(cautioned.has("suspect")).toBe(isAlone);
  }
});

test("PASSIVE-17: retries are futile for the route or the service whose retries fail, until they succeed", () => {
  const { visit, findings } = federation(TWO);
  const futile = () => findings().usual_times?.[0]?.futile;
  visit(8, /us/, ["GET /search"], () => "failed", { isRepeat: true });
  expect(futile()).toBe(firstNameOf(kindOfRequest("GET", "/search", "")));
  visit(8, /us/, SHOP, () => "failed", { isRepeat: true });
  expect(futile()).toBe("all");
  visit(8, /us/, SHOP, quick, { isRepeat: true });
  expect(futile()).toBeUndefined();
});

test("PASSIVE-17: retries resume once the service serves again, although none has succeeded", () => {
  const { visit, findings } = federation(TWO);
  visit(8, /us/, SHOP, () => "failed", { isRepeat: true });
  expect(findings().usual_times?.[0]?.futile).toBe("all");
  visit(12, /eu/, SHOP, quick);
  visit(4, /eu/, SHOP, () => "failed");
  expect(findings().usual_times?.[0]?.futile).toBeUndefined();
});

test("PASSIVE-17: the retries of one client count once", () => {
  const { visit, findings } = federation(TWO);
  for (const visitor of [1, 2, 3]) visit(1, /us/, SHOP, quick, { isRepeat: true, visitor });
  visit(1, /us/, SHOP, () => "failed", { isRepeat: true, visitor: 4 });
  visit(6, /us/, SHOP, () => "failed", { isRepeat: true, visitor: 99 });
  expect(findings().usual_times?.[0]?.futile).toBeUndefined();
});
