/** Makes the hub's checks from outside, because workerd can neither choose a name's address nor read a certificate. */

import { lookup } from "node:dns/promises";
import { once } from "node:events";
import { type IncomingMessage, request } from "node:http";
import { type AddressInfo, isIP, connect as plainConnect } from "node:net";
import { json } from "node:stream/consumers";
import { setTimeout as sleep } from "node:timers/promises";
import { type SecureContext, connect as secureConnect, TLSSocket } from "node:tls";
import { USER_AGENT } from "../../../client/user-agent.ts";
import { isPublicHost } from "../../../hub-core/base/network/public-host.ts";
import type { Validity } from "../../../hub-core/base/time/certificate-expiry.ts";
import { MAX_ADDRESSES } from "../../../hub-core/services/declaration/observed.ts";
import {
  judgeOutside,
  OUTSIDE_HEADER,
  OUTSIDE_HEADERS,
  OUTSIDE_PATH,
  OUTSIDE_TIMEOUT_MS,
  type OutsideCheck,
  type OutsideResult,
} from "../../../hub-core/sites/outside/check.ts";
import { contextOf } from "../../../infra/base/http/connect.ts";
import { createLimitedServer } from "../../../infra/base/http/limited-server.ts";

interface Surroundings {
  readonly authorities: readonly string[];
  readonly mayBePrivate: boolean;
  readonly resolve?: (host: string) => Promise<string[]>;
}

const REASONS: Readonly<Record<string, string>> = {
  ABORT_ERR: "no answer in time",
  CERT_HAS_EXPIRED: "the certificate has expired",
  ECONNREFUSED: "connection refused",
  ECONNRESET: "connection reset",
  EHOSTUNREACH: "no route to the host",
  ENOTFOUND: "the name is not in DNS",
  ERR_TLS_CERT_ALTNAME_INVALID: "the certificate is for another name",
};
/** These come from this machine, which may lack IPv6 or file descriptors. */
const OWN_FAULTS: ReadonlySet<string | undefined> = new Set(["ENETUNREACH", "EADDRNOTAVAIL", "EAFNOSUPPORT", "EMFILE"]);

/** Listens on loopback for the hub's binding `OUTSIDE`. */
export async function serveOutsideChecks(around: Surroundings): Promise<{ port: number; close(): void }> {
  const { authorities, mayBePrivate, resolve = addressesOf } = around;
  const run = async (check: OutsideCheck): Promise<OutsideResult[]> => {
    const trust = contextOf(authorities.join("\n") || undefined);
    const found = check.at ? [check.at.address] : await resolve(bare(new URL(check.url).hostname)).catch(noneForNow);
    // The fault may lie with the zone's name servers, or only with this machine's resolver.
    if (found.length === 0 && check.certificateOf === undefined)
      return [{ address: "", state: "other", detail: "DNS gives no answer for the name", certificate: null }];
    // `at` is the address that a node has stated as its own, so the author of a site cannot choose it.
    const allowed = [...new Set(found)].filter((address) => mayBePrivate || check.at || isPublicHost(address));
    const chosen = allowed.sort().slice(0, MAX_ADDRESSES);
    return (await Promise.all(chosen.map((address) => visit(check, address, trust)))).flat();
  };
  const server = createLimitedServer(async (asked, response) => {
    // A web page cannot send a PUT to another origin.
    if (asked.method !== "PUT") return void response.writeHead(405).end();
    const results = await (json(asked) as Promise<OutsideCheck>)
      .then(run)
      .catch((error: NodeJS.ErrnoException) => (error.code === "ENOTFOUND" ? [failure("", error)] : []));
    response.setHeader("connection", "close").end(JSON.stringify(results));
  });
  await once(server.listen(0, "127.0.0.1").unref(), "listening");
  return { port: (server.address() as AddressInfo).port, close: () => server.close().closeAllConnections() };
}

export function validityOf({ validFrom, validTo }: { readonly validFrom: string; readonly validTo: string }): Validity {
  return { from: Date.parse(validFrom), until: Date.parse(validTo) };
}

async function addressesOf(host: string): Promise<string[]> {
  // Not every resolver follows RFC 6761 §6.3.
  if (/(^|\.)localhost$/.test(host)) return ["127.0.0.1"];
  const found = await Promise.race([lookup(host, { all: true }), sleep(OUTSIDE_TIMEOUT_MS, [], { ref: false })]);
  return found.map(({ address }) => address);
}

/** The resolver reports SERVFAIL and its own time-outs with this code. */
function noneForNow(error: NodeJS.ErrnoException): string[] {
  if (error.code === "EAI_AGAIN") return [];
  throw error;
}

async function visit(check: OutsideCheck, address: string, secureContext: SecureContext): Promise<OutsideResult[]> {
  const { protocol, host, hostname, port } = new URL(check.url);
  const isSite = check.certificateOf === undefined;
  const name = bare(check.certificateOf ?? hostname);
  const signal = AbortSignal.timeout(check.at?.timeoutMs ?? OUTSIDE_TIMEOUT_MS);
  // An endpoint's certificate may be from a private authority. Nothing is sent to it, and only the dates are read.
  const tls = { secureContext, rejectUnauthorized: isSite, ...(!isIP(name) && { servername: name }) };
  const socket =
    protocol === "https:"
      ? secureConnect({ host: address, port: Number(port || 443), ...tls })
      : plainConnect({ host: address, port: Number(port || 80) });
  try {
    await once(socket, socket instanceof TLSSocket ? "secureConnect" : "connect", { signal });
    const peer = socket instanceof TLSSocket ? socket.getPeerX509Certificate() : undefined;
    const certificate = peer ? validityOf(peer) : null;
    if (!isSite) return [{ address, state: "served", detail: "", certificate }];
    const headers = { ...OUTSIDE_HEADERS, host, "user-agent": USER_AGENT };
    const sent = request({ createConnection: () => socket, path: OUTSIDE_PATH, headers }).on("error", ignore);
    const [answer] = (await once(sent.end(), "response", { signal })) as [IncomingMessage];
    return [{ address, certificate, ...judgeOutside(answer.statusCode ?? 0, OUTSIDE_HEADER in answer.headers) }];
  } catch (error) {
    return OWN_FAULTS.has((error as NodeJS.ErrnoException).code) ? [] : [failure(address, error as Error)];
  } finally {
    socket.on("error", ignore).destroy();
  }
}

function failure(address: string, { code = "no connection" }: NodeJS.ErrnoException): OutsideResult {
  const detail = REASONS[code] ?? code.toLowerCase().replaceAll("_", " ");
  return { address, state: "failing", detail, certificate: null };
}

const bare = (host: string): string => host.replace(/^\[|\]$/g, "");
const ignore = (): void => undefined;
