/** Reaches the servers from another machine, which trusts them because it has the secret. */
import { once } from "node:events";
import type { IncomingMessage } from "node:http";
import { get } from "node:https";
import { createServer, type Socket } from "node:net";
import { pipeline } from "node:stream";
import { json } from "node:stream/consumers";
import { setTimeout as sleep } from "node:timers/promises";
import tls from "node:tls";
import type { Health } from "../../../client/answers.ts";
import { proxyFor, viaProxy } from "../../../client/forward-proxy.ts";
import { USER_AGENT } from "../../../client/user-agent.ts";
import { hostAndPort } from "../../../hub-core/base/config/index.ts";
import { CommandError } from "../../../infra/base/errors.ts";
import { connectorOf, usualAuthorities } from "../../../infra/base/http/connect.ts";
import { listen } from "../../../infra/base/runtime/listen.ts";
import { authorityOf } from "../mesh/authority.ts";
import { apiUrlOf, PORTS, type Server } from "./join-file.ts";

export type Probe =
  | { readonly url: string; readonly health: Health; readonly aheadMs: number }
  | { readonly url: string; readonly health: null; readonly fault: string };

const ANSWER_WITHIN_MS = 3_000;
/** Consecutive commands use the same server unless it is this much slower, so that they read their own writes. */
const HEAD_START_MS = 300;
const WATCH_EVERY_MS = 2_000;

/** A probe trusts only these, because the next tenant of a lost server's address can get a public certificate for it. */
let ownAuthorities: string[] = [];

/** Applies to all later connections of this process, whichever library opens them. */
export async function trustServers(secrets: readonly string[]): Promise<void> {
  ownAuthorities = await Promise.all(secrets.map((secret) => authorityOf(secret)));
  tls.setDefaultCACertificates([...usualAuthorities(), ...ownAuthorities]);
}

export async function probe(url: string, abort = new AbortController()): Promise<Probe> {
  const timer = setTimeout(() => abort.abort(), ANSWER_WITHIN_MS);
  try {
    const { health, date } = await healthAt(`${url}/health`, abort.signal);
    if (!health.checks) return { url, health: null, fault: "answers, but its hub does not. Read its log" };
    return { url, health, aheadMs: Date.parse(date ?? "") - Date.now() || 0 };
  } catch (error) {
    return { url, health: null, fault: faultOf(error as NodeJS.ErrnoException, url) };
  } finally {
    clearTimeout(timer);
  }
}

async function healthAt(url: string, signal: AbortSignal): Promise<{ health: Health; date?: string | undefined }> {
  const options = { signal, headers: { "user-agent": USER_AGENT } };
  if (proxyFor(url)) return { health: (await (await fetch(url, { ...options, ...viaProxy(url) })).json()) as Health };
  // An aborted `fetch` keeps connecting to a dead server, which would delay the command's exit by ten seconds.
  const request = get(url, { ...options, agent: false, ca: ownAuthorities }).on("error", () => undefined);
  const [response] = (await once(request, "response")) as [IncomingMessage];
  return { health: (await json(response)) as Health, date: response.headers.date };
}

function faultOf({ name, code = "", message }: NodeJS.ErrnoException, url: string): string {
  if (code === "ECONNREFUSED") return "refuses connections. Run mpreg join there";
  if (name === "AbortError" || code === "EHOSTUNREACH")
    return `does not answer. Check that it runs, and that its firewall opens TCP port ${new URL(url).port}`;
  if (/CERT|SIGNATURE/.test(code)) return "has another secret or address. Use the current join files";
  return `cannot be reached (${message || code})`;
}

export function listens(host: string, port: number): Promise<boolean> {
  return connectorOf({ url: `http://${hostAndPort(host, port)}` })("http/1.1").then(
    (socket) => socket.destroy().destroyed,
    () => false,
  );
}

export function closedPortText(port: number): string {
  return `does not answer on TCP port ${port}, so other servers may not reach its application. Open that port in its firewall`;
}

/** Hubs link over another port, and each checks its own application, so they notice nothing. A proxy hides the answer. */
export async function hasClosedMesh(server: Server): Promise<boolean> {
  if (proxyFor(apiUrlOf(server))) return false;
  const [api, mesh] = await Promise.all([PORTS.api, PORTS.mesh].map((port) => listens(server.address, port)));
  return api === true && !mesh;
}

export function acceptsWrites({ health }: Probe): boolean {
  return health?.checks.consensus_manager.status === "healthy" && health.synced && !health.draining;
}

/** The first server that accepts writes, or else the best one that answers. */
export async function bestServer(urls: readonly string[]): Promise<Probe> {
  const aborts = urls.map(() => new AbortController());
  const probes = urls.map(async (url, i) => {
    await sleep(i * HEAD_START_MS, null, { signal: aborts[i]?.signal });
    return probe(url, aborts[i]);
  });
  const writable = probes.map(async (each) => (acceptsWrites(await each) ? each : Promise.reject()));
  const found = await Promise.any(writable).catch(() => null);
  for (const abort of aborts) abort.abort();
  if (found) return found;
  const all = await Promise.all(probes);
  const best = all.find(({ health }) => health && health.status !== "unhealthy") ?? all.find(({ health }) => health);
  if (best) return best;
  const faults = all.flatMap((each) => (each.health ? [] : `  ${each.url} ${each.fault}`));
  throw new CommandError(["no server answers:", ...faults].join("\n"));
}

/** Serves the API on loopback until the process ends, because a browser does not trust the servers' authority. */
export async function openRelay(first: string, urls: readonly string[]): Promise<string> {
  let url = first;
  const clients = new Set<Socket>();
  const server = createServer((client) => {
    const close = (): void => void client.destroy();
    clients.add(client.on("error", close).once("close", () => clients.delete(client)));
    connectorOf({ url })("http/1.1").then((upstream) => pipeline(client, upstream, client, close), close);
  });
  const watch = async (): Promise<void> => {
    const best = acceptsWrites(await probe(url)) ? null : await bestServer(urls).catch(() => null);
    if (best && best.url !== url) {
      url = best.url;
      // A server that has lost power closes nothing.
      for (const client of clients) client.destroy();
    }
    setTimeout(watch, WATCH_EVERY_MS);
  };
  void watch();
  return `http://127.0.0.1:${await listen(server, 0)}`;
}
