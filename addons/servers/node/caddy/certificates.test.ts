import { mkdtempSync, rmSync, truncateSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { selfSigned } from "../../../../test/hubs/certificates.ts";
import { type CertificatesOptions, HostCertificates } from "./certificates.ts";
import { fileOf, OWN, pemFor, pemOf } from "./store.ts";

const HOST = "www.shop.example";
const DIRECTORY = "https://authority.example";
const MINUTE = 60_000;
const HOUR = 3_600_000;
const DAY = 86_400_000;

async function issue(host: string, source = DIRECTORY, from = Date.now()): Promise<string> {
  const { cert, key } = await selfSigned({ hosts: [host], from, days: 90 });
  return pemOf(source, cert, key);
}

class Servers {
  readonly folder = mkdtempSync(join(tmpdir(), "mpreg-certificates-"));
  readonly running = new Map<string, HostCertificates>();
  readonly orders: string[] = [];
  hosts = [HOST];
  own: string[] = [];
  directory = DIRECTORY;
  obstacle: string | null = null;
  issue = (host: string, _server: string): Promise<string> => issue(host, this.directory);
  readonly #asked: unknown[] = [];

  /** Each letter is a server. */
  async start(names: string): Promise<void> {
    for (const self of names) this.running.set(self, await HostCertificates.open(this.#options(self)));
  }

  #options(self: string): CertificatesOptions {
    const order = (host: string): Promise<string> => {
      this.orders.push(self);
      return this.issue(host, self);
    };
    return {
      self,
      home: join(this.folder, self),
      directory: this.directory,
      hosts: () => this.hosts,
      peers: () => [..."abcdefg"].filter((name) => name !== self),
      ask: (peer, question) => {
        const answer = Promise.resolve().then(() => this.running.get(peer)?.answer(question) ?? Promise.reject());
        this.#asked.push(answer);
        return answer;
      },
      authority: { order, obstacle: async () => this.obstacle, answer: async () => null },
      log: () => undefined,
    };
  }

  async pass(ms: number, stepMs = ms): Promise<void> {
    for (let left = ms; left > 0; left -= stepMs) {
      vi.advanceTimersByTime(stepMs);
      await Promise.all([...this.running.values()].map((server) => server.step(this.own)));
      await Promise.allSettled(this.#asked.splice(0));
    }
  }

  /** The distinct certificates that the servers serve. */
  served(host = HOST): (string | null)[] {
    return [...new Set([...this.running.keys()].map((name) => pemFor(join(this.folder, name), host)))];
  }
}

let servers: Servers;

beforeEach(() => {
  vi.useFakeTimers({ toFake: ["Date", "performance"] });
  servers = new Servers();
});

afterEach(() => {
  vi.useRealTimers();
  rmSync(servers.folder, { recursive: true });
});

test("seven servers order one certificate, and renew it once while the one that ordered it is dead", async () => {
  await servers.start("gfedcba");
  await servers.pass(MINUTE);
  const first = servers.served();
  servers.running.delete("a");
  await servers.pass(59 * DAY);
  expect(servers.orders).toEqual(["a"]);
  await servers.pass(40 * DAY, 10 * DAY);
  await servers.start("a");
  expect(servers.running.get("a")?.ready).toEqual([]);
  await servers.pass(MINUTE);
  expect(servers.running.get("a")?.ready).toEqual([HOST]);
  expect(servers.orders).toEqual(["a", "b"]);
  expect(servers.served()).toHaveLength(1);
  expect(servers.served()).not.toEqual(first);
});

test("nothing is ordered until a challenge would arrive, and a damaged or deleted file is copied again", async () => {
  const issued = await issue(HOST);
  servers.issue = async () => issued;
  servers.obstacle = "no record";
  await servers.start("ab");
  await servers.pass(HOUR, MINUTE);
  expect(servers.orders).toEqual([]);
  servers.obstacle = null;
  await servers.pass(MINUTE);
  truncateSync(fileOf(join(servers.folder, "a"), HOST), 500);
  await servers.start("a");
  await servers.pass(MINUTE);
  rmSync(fileOf(join(servers.folder, "b"), HOST));
  await servers.pass(MINUTE);
  expect(servers.orders).toEqual(["a"]);
  expect(servers.served()).toEqual([issued]);
});

test("all servers together fail five orders in the first hour, even if they keep restarting", async () => {
  servers.issue = () => Promise.reject(new Error("refused"));
  for (let minute = 0; minute < 60; minute += 3) {
    await servers.start("abc");
    await servers.pass(3 * MINUTE, 5_000);
  }
  expect(servers.orders).toHaveLength(5);
});

test.each([
  ["Service busy; retry later.", 2],
  ["too many certificates", 1],
])("after the authority's answer %j, the first minute has %i orders", async (detail, orders) => {
  servers.issue = () => Promise.reject(new Error(`urn:ietf:params:acme:error:rateLimited - ${detail}`));
  await servers.start("a");
  await servers.pass(MINUTE, 5_000);
  expect(servers.orders).toHaveLength(orders);
});

test("after a failure, another server orders", async () => {
  servers.issue = (host, server) => (server === "a" ? Promise.reject(new Error("no route")) : issue(host));
  await servers.start("ab");
  await servers.pass(MINUTE, 2_000);
  expect(servers.orders).toEqual(["a", "b"]);
});

test("a clock that is far ahead causes fewer than five certificates a week", async () => {
  servers.issue = (host) => issue(host, DIRECTORY, Date.now() - 80 * DAY);
  await servers.start("ab");
  await servers.pass(7 * DAY, 6 * HOUR);
  expect(servers.orders).toHaveLength(4);
});

test("a change of the authority replaces the certificate", async () => {
  for (const directory of ["https://staging.example", DIRECTORY]) {
    servers.directory = directory;
    await servers.start("ab");
    await servers.pass(MINUTE);
    expect(servers.served()).toEqual([expect.stringContaining(directory)]);
  }
});

test("the user's wildcard certificate follows its files, and replaces that of a removed host before it expires", async () => {
  await servers.start("a");
  await servers.pass(MINUTE);
  servers.hosts = ["*.shop.example", "api.shop.example"];
  for (const days of [30, 40]) {
    servers.own = [await issue("*.shop.example", OWN)];
    await servers.pass(days * DAY);
    expect(servers.served("API.shop.example")).toEqual(servers.own);
  }
  expect(servers.served()).toEqual(servers.own);
  expect(servers.orders).toHaveLength(1);
  for (const name of ["shop.example", "../attempts.json", ""]) expect(servers.served(name)).toEqual([null]);
});
