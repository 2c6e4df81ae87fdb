/** Follows docs/operation/DRAINS.md with real hubs, a site, two copies of an application and their visitors. */
import { mkdtemp, readFile, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, expect, test, vi } from "vitest";
import { connect } from "../../client/index.ts";
import { shellSteps } from "../docs/shell-steps.ts";
import { LocalPlanet, until } from "./local-planet.ts";
import { PATIENCE_MS } from "./questions.ts";
import { Receivers } from "./receivers.ts";
import { type Copy, SHOP, startCopy, visit } from "./visitors.ts";

const REGIONS = { london: "eu-west", virginia: "us-east" } as const;
const VERSIONS = { london: "2.4.0", virginia: "2.5.0" } as const;
const PLACES = ["london", "virginia"] as const;
/** Each visitor always has one request in flight, and each cluster has a capacity of 10. */
const VISITORS_EACH = 8;
const OVERLOAD = /web would not survive the loss of \S+: web-\w+ would be at 1\d\d %/;
/** A pause moves the end of requests into the next period, which then has too high a load. A message keeps that figure. */
const SENT_OVERLOAD = /web would not survive the loss of \S+: web-\w+ would be at [12]\d\d %/;
/** A preview leaves out the visitors of a region that does not answer within 1.5 s. */
const UNTIL_ALL_ARE_COUNTED = { timeout: 2 * PATIENCE_MS, interval: 500 };

const receivers = new Receivers();
let directory: string;
let planet: LocalPlanet;
let copies: Copy[] = [];
let visitors: Promise<void>[] = [];
let isOpen = true;

const client = () => connect({ edges: [planet.region("eu-west").url], token: planet.state.tokens.viewer });
const weakSpotsSent = (): string[] => receivers.received.flatMap(({ text }) => (text.includes("survive") ? text : []));
const servedAt = async (region: string): Promise<string> => (await visit(planet.region(region).url)).copy;

async function mpreg(...args: readonly string[]): Promise<{ stdout: string; stderr: string }> {
  const { code, stdout, stderr } = await planet.mpreg(...args);
  expect(code, stdout + stderr).toBe(0);
  return { stdout, stderr };
}

beforeAll(async () => {
  directory = await mkdtemp(join(tmpdir(), "mpreg-previews-"));
  const federation = await readFile(join(import.meta.dirname, "two-regions.yaml"), "utf8");
  // This gives the shortest period.
  await writeFile(
    join(directory, "planet.yaml"),
    `${federation}\nmonitoring: { health_check_interval: 0.5 }\nregistry: { health_check_timeout: 0.5 }\n`,
  );
  planet = await LocalPlanet.at(join(directory, "planet.yaml"));
  [copies] = await Promise.all([Promise.all(PLACES.map(startCopy)), planet.start()]);
  const clustersOf = (service: string) =>
    PLACES.map((place, i) => {
      const offer = { capacity: 10, version: VERSIONS[place] };
      return { id: `${service}-${place}`, region: REGIONS[place], endpoints: [copies[i]?.url], ...offer };
    });
  const services = [
    { name: "web", clusters: clustersOf("web") },
    { name: "api", failover: "single_active", clusters: clustersOf("api") },
  ];
  const notifications = (await receivers.start()).slice(0, 1);
  const file = join(directory, "sites.yaml");
  await writeFile(file, JSON.stringify({ sites: [{ hosts: [SHOP], service: "web" }], services, notifications }));
  await mpreg("apply", file);
  await until("each region's visitors get its copy", PATIENCE_MS, async () => {
    const served = await Promise.all(PLACES.map((place) => servedAt(REGIONS[place]).catch(() => null)));
    return served.join() === PLACES.join();
  });
  visitors = Object.values(REGIONS).flatMap((region) =>
    Array.from({ length: VISITORS_EACH }, async () => {
      while (isOpen) await visit(planet.region(region).url, { path: "/slow" }).catch(() => null);
    }),
  );
});

afterAll(async () => {
  isOpen = false;
  await Promise.all(visitors);
  await planet.remove();
  receivers.stop();
  for (const copy of copies) copy.kill();
  await rm(directory, { recursive: true, force: true });
});

test("WHATIF-7: visitors alone make a weak spot, which is sent once and shown by status", async () => {
  await until("the weak spot is sent", 2 * PATIENCE_MS, async () => weakSpotsSent().length > 0);
  expect(weakSpotsSent()).toEqual([expect.stringMatching(SENT_OVERLOAD)]);
  // The message can arrive before gossip has brought its figures to the hub that is asked.
  await expect.poll(async () => (await mpreg("status")).stdout).toMatch(OVERLOAD);
  await expect.poll(() => client().weakSpots({ service: "web" })).toMatchObject({ total: 1 });
});

test("WHATIF-1: the guide's dry runs predict the visitors' moves, and change nothing", async () => {
  const changes = async (): Promise<unknown> => (await planet.mpregJson<{ entries: unknown }>("audit")).entries;
  const before = await changes();
  const commands = shellSteps("docs/operation/DRAINS.md").flatMap(({ text }) => text.match(/^.* --dry-run$/gm) ?? []);
  const wordsOf = (line: string): string[] => [...line.matchAll(/'(.*)'|\S+/g)].map(([word, quoted]) => quoted ?? word);
  const toVirginia = /^eu-west +web +[\d.]+ +[\d.]+ +web-london +web-virginia +\+\d+ ms$/m;
  await vi.waitFor(async () => {
    const printed = await Promise.all(commands.map(async (line) => (await mpreg(...wordsOf(line).slice(1))).stdout));
    console.info(printed[0]);
    expect(printed[0]).toMatch(/^warning: web: web-virginia would be at 1\d\d %$/m);
    expect(printed).toEqual([
      expect.stringMatching(toVirginia),
      expect.stringMatching(/^eu-west +web .* web-london +web-\w+ 50%, web-\w+ 50%/m),
      expect.stringMatching(/^no clients are rerouted/),
      expect.stringMatching(toVirginia),
      expect.stringMatching(/ api .* api-london +api-virginia /),
    ]);
  }, UNTIL_ALL_ARE_COUNTED);
  expect(await changes()).toEqual(before);
  await expect.poll(() => servedAt("eu-west")).toBe("london");
});

test("WHATIF-3: an unsafe drain is carried out with a warning, and the visitors move as predicted", async () => {
  let drains = 0;
  await vi.waitFor(async () => {
    if (drains > 0) await mpreg("clusters", "undrain", "web-virginia");
    const { stderr } = await mpreg("clusters", "drain", "web-virginia");
    drains += 1;
    expect(stderr).toMatch(/^warning: web: web-london would be at/);
  }, UNTIL_ALL_ARE_COUNTED);
  await until("us-east's visitors are in London", PATIENCE_MS, async () => (await servedAt("us-east")) === "london");
  // The hub that predicts may learn of the first drain later than the site's process.
  await expect
    .poll(async () => (await mpreg("clusters", "drain", "web-london", "--dry-run")).stdout)
    .toContain("no healthy cluster would be left");
  const { stdout, stderr } = await mpreg("clusters", "drain", "web-london", "--json", "--yes");
  expect(stderr).toContain("warning: web: no healthy cluster would be left");
  expect(JSON.parse(stdout)).toMatchObject({ cluster_id: "web-london", draining: true });
  await expect
    .poll(() => planet.mpregJson("audit", "--action", "cluster.drain"))
    .toMatchObject({ entries: { length: drains + 1 } });
  await mpreg("clusters", "undrain", "web-london");
});

test("a dry run needs no quorum", async () => {
  isOpen = false;
  await planet.kill("us-east");
  const at = ["--url", planet.region("eu-west").url, "--token", planet.state.tokens.viewer];
  const { stdout } = await mpreg(
    "config",
    "set",
    "routing.splits",
    '{"web":[{"version":"^3","share":0.1}]}',
    "--dry-run",
    "--json",
    ...at,
  );
  expect(JSON.parse(stdout)).toMatchObject({ dry_run: true, warnings: [{ code: "split_unmatched" }] });
  expect(weakSpotsSent().filter((text) => SENT_OVERLOAD.test(text))).toHaveLength(1);
});
