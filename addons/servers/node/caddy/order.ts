/** Orders certificates from the authority, and answers the challenges of these orders. */
import { randomBytes } from "node:crypto";
import { lookup, Resolver } from "node:dns/promises";
import { once } from "node:events";
import { readdir, readFile, rm } from "node:fs/promises";
import { type IncomingMessage, get as plainGet } from "node:http";
import { get as secureGet } from "node:https";
import { createServer, isIPv6 } from "node:net";
import { join } from "node:path";
import pLimit from "p-limit";
import { USER_AGENT } from "../../../../client/user-agent.ts";
import { type CaddySettings, LETS_ENCRYPT } from "../../../../hub-core/base/config/caddy.ts";
import { makeDirectory } from "../../../../infra/base/runtime/files.ts";
import { listen } from "../../../../infra/base/runtime/listen.ts";
import type { Authority } from "./certificates.ts";
import { CHALLENGE_PATH, orderConfig, STORAGE } from "./config.ts";
import { entryOf, runCaddy } from "./program.ts";
import { pemOf } from "./store.ts";

interface OrdersOptions {
  readonly home: string;
  readonly settings: CaddySettings;
  /** This server's public addresses. */
  readonly addresses: () => Promise<readonly string[]>;
  readonly stop: AbortSignal;
}

const LOOPBACK = "127.0.0.1";
const ORDER_WITHIN_MS = 120_000;
const ANSWER_WITHIN_MS = 4_000;
const MAX_ANSWER_LENGTH = 1_024;
const MAX_ADDRESSES = 16;
const NOT_PUBLIC = /^[^.]*$|\.(example|test|invalid|localhost|local|internal|lan|arpa|\d+)$/;

export class Orders implements Authority {
  readonly #options: OrdersOptions;
  /** A challenge of our own, which shows whether the authority's would arrive. */
  readonly #trial = { token: randomBytes(16).toHex(), answer: randomBytes(16).toHex() };
  /** Orders run one at a time, because they share an account and a directory. */
  readonly #inTurn = pLimit(1);
  #port: number | null = null;

  constructor(options: OrdersOptions) {
    this.#options = options;
  }

  async answer(host: string, token: string): Promise<string | null> {
    if (token === this.#trial.token) return this.#trial.answer;
    return this.#port === null ? null : (await fetchChallenge(LOOPBACK, this.#port, host, token)) || null;
  }

  async obstacle(host: string): Promise<string | null> {
    const { settings, addresses } = this.#options;
    if (settings.acmeDirectory === LETS_ENCRYPT && NOT_PUBLIC.test(host))
      return "Let's Encrypt serves only public names. Set caddy.acme_directory or caddy.certificates";
    const [own, found] = await Promise.all([addresses(), publishedAddresses(host)]);
    if (found.length === 0) return "it has no address in DNS yet";
    const { token, answer } = this.#trial;
    return trialObstacle(found, async (address) => {
      // Behind NAT, a server may not reach its own public address.
      const [at, port] = own.includes(address) ? [LOOPBACK, settings.httpPort] : [address, 80];
      const text = await fetchChallenge(at, port, host, token);
      return text === null ? null : text === answer;
    });
  }

  order(host: string): Promise<string> {
    return this.#inTurn(() => this.#order(host));
  }

  /** Caddy is stopped after its first attempt, so that all servers together keep to one schedule of retries. */
  async #order(host: string): Promise<string> {
    const { home, settings, stop } = this.#options;
    const issued = join(home, STORAGE, "certificates");
    await makeDirectory(home);
    for (const folder of [issued, join(home, STORAGE, "locks")]) await rm(folder, { recursive: true, force: true });
    const spare = createServer();
    const port = await listen(spare, 0);
    await once(spare.close(), "close");
    stop.throwIfAborted();
    const caddy = runCaddy(orderConfig(host, port, settings), home);
    const kill = (): void => caddy.kill("SIGKILL");
    const timer = setTimeout(kill, ORDER_WITHIN_MS);
    stop.addEventListener("abort", kill);
    this.#port = port;
    let fault = "the authority has not answered in time";
    try {
      for await (const line of caddy.lines) {
        const { level, msg, error } = entryOf(line);
        if (level === "error") fault = error ?? msg;
        if (/^(certificate obtained successfully|could not get certificate|will retry|job failed)/.test(msg)) break;
      }
    } finally {
      this.#port = null;
      clearTimeout(timer);
      stop.removeEventListener("abort", kill);
      kill();
    }
    const [issuer] = await readdir(issued).catch(() => []);
    if (issuer === undefined) throw new Error(fault);
    const read = (extension: string): Promise<string> => readFile(join(issued, issuer, host, host + extension), "utf8");
    return pemOf(settings.acmeDirectory, await read(".crt"), await read(".key"));
  }
}

/** `isOurs` gives null if nothing answers. Let's Encrypt tries IPv4 only if it cannot connect over IPv6 (boulder, va/http.go). */
export async function trialObstacle(
  found: readonly string[],
  isOurs: (address: string) => Promise<boolean | null>,
): Promise<string | null> {
  const ask = (addresses: readonly string[]): Promise<boolean | null>[] =>
    addresses.slice(0, MAX_ADDRESSES).map(isOurs);
  const preferred = found.filter(isIPv6);
  const first = await Promise.all(ask(preferred));
  if (first.includes(true)) return null;
  if (first.includes(false))
    return `another server answers at ${preferred.join(", ")}, which the authority tries first. Delete that AAAA record, or let it pass ${CHALLENGE_PATH} on`;
  const others = ask(found.filter((address) => !isIPv6(address)));
  return Promise.any(others.map(async (trial) => ((await trial) ? null : Promise.reject()))).catch(
    () =>
      `DNS names ${found.toSorted().join(", ")}, where none of these servers answers on port 80. A proxy there must pass ${CHALLENGE_PATH} on, without a redirect to https`,
  );
}

/** Null without a response, and empty for a refusal. Like the authority, it follows a redirect to https without verifying the certificate. */
async function fetchChallenge(address: string, port: number, host: string, token: string): Promise<string | null> {
  const path = CHALLENGE_PATH + token;
  const headers = { host, "user-agent": USER_AGENT };
  const options = { host: address, port, path, headers, agent: false, signal: AbortSignal.timeout(ANSWER_WITHIN_MS) };
  const send = (get: typeof secureGet, more = {}): Promise<IncomingMessage> =>
    new Promise((resolve, reject) => get({ ...options, ...more }, resolve).on("error", reject));
  let response = await send(plainGet).catch(() => null);
  if (response === null) return null;
  try {
    if (response.headers.location === `https://${host}${path}`) {
      response.destroy();
      response = await send(secureGet, { port: 443, rejectUnauthorized: false });
    }
    let text = "";
    for await (const chunk of response) {
      text += chunk;
      if (text.length > MAX_ANSWER_LENGTH) return "";
    }
    return response.statusCode === 200 ? text : "";
  } catch {
    return "";
  }
}

/** Asks the zone's own servers first, as the authority does. A resolver may remember a missing record for an hour. */
async function publishedAddresses(host: string): Promise<string[]> {
  const resolver = new Resolver({ timeout: 1_000, tries: 1 });
  const none = (): string[] => [];
  const lookUp = (name: string): Promise<string[]> =>
    lookup(name, { all: true }).then((all) => all.map(({ address }) => address), none);
  let names: string[] = [];
  for (let zone = host; names.length === 0 && zone.includes("."); zone = zone.slice(zone.indexOf(".") + 1))
    names = await resolver.resolveNs(zone).catch(none);
  const servers = (await Promise.all(names.slice(0, 2).map(lookUp))).flat();
  if (servers.length > 0) resolver.setServers(servers);
  const found = (await Promise.all([resolver.resolve4(host).catch(none), resolver.resolve6(host).catch(none)])).flat();
  return found.length > 0 ? found : lookUp(host);
}
