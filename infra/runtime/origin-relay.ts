/**
 * Does for workerd what `resolveOverride` does on Cloudflare: it sends a request to one server under the name of another.
 * It carries the sites of a local planet, and those checks of a hub that need a TLS name or an authority.
 */
import { randomUUID } from "node:crypto";
import { once } from "node:events";
import http, { type ClientRequest, type IncomingMessage, ServerResponse } from "node:http";
import https from "node:https";
import { type AddressInfo, isIP, type Socket } from "node:net";
import { pipeline } from "node:stream";
import tls from "node:tls";
import { addressOf } from "../../hub-core/base/network/endpoint-address.ts";
import { DESTINATION_HEADER, type Destination, FAULT_HEADER } from "../../lib/proxy/relays.ts";
import { socketFault } from "../base/fetch-fault.ts";
import { RELAY_KEY_HEADER, type RelayLink } from "./workerd-config.ts";

const ignore = (): void => undefined;
const NOT_PASSED = ["host", DESTINATION_HEADER, RELAY_KEY_HEADER];
/** Cloudflare's limit. */
const HEAD = { maxHeaderSize: 128 * 1_024 };
/** Shorter than the time after which common servers close an idle connection. */
const POOL = { keepAlive: true, timeout: 1_000 };
const MAX_AGENTS = 100;

const relays = new Map<string, Promise<RelayLink>>();

/** A relay lasts as long as the process. It trusts `authorities` in addition to the public ones. */
export function originRelay(authorities: readonly string[] = []): Promise<RelayLink> {
  const relay = relays.get(authorities.join()) ?? new Relay(authorities).listen();
  relays.set(authorities.join(), relay);
  return relay;
}

class Relay {
  readonly #key = randomUUID();
  readonly #authorities: readonly string[];
  readonly #plain = new http.Agent(POOL);
  /** By a service's own authority. */
  readonly #secure = new Map<string | undefined, https.Agent>();

  constructor(authorities: readonly string[]) {
    this.#authorities = authorities;
  }

  async listen(): Promise<RelayLink> {
    const server = http.createServer({ ...HEAD, requestTimeout: 0, keepAliveTimeout: 0 }, (incoming, outgoing) => {
      this.#pass(incoming, outgoing);
    });
    server.on("connection", (socket) => socket.unref());
    server.on("upgrade", (incoming, socket: Socket) => {
      const refusal = new ServerResponse(incoming).on("finish", () => socket.end());
      refusal.shouldKeepAlive = false;
      refusal.assignSocket(socket.on("error", ignore));
      this.#pass(incoming, refusal)?.on("upgrade", ({ rawHeaders }, upstream, early) => {
        refusal.detachSocket(socket);
        const lines = rawHeaders.map((part, i) => part + (i % 2 ? "\r\n" : ": "));
        socket.write(`HTTP/1.1 101 Switching Protocols\r\n${lines.join("")}\r\n`, "latin1");
        socket.write(early);
        pipeline(socket, upstream, ignore);
        pipeline(upstream, socket, ignore);
      });
    });
    await once(server.listen(0, "127.0.0.1"), "listening");
    return { port: (server.unref().address() as AddressInfo).port, key: this.#key };
  }

  #pass(incoming: IncomingMessage, outgoing: ServerResponse): ClientRequest | null {
    let sent: ClientRequest;
    try {
      sent = this.#open(incoming);
    } catch {
      outgoing.writeHead(400).end();
      return null;
    }
    let hasLeft = false;
    sent.on("socket", (socket) => {
      hasLeft = !socket.connecting;
      if (!hasLeft)
        socket.once(socket instanceof tls.TLSSocket ? "secureConnect" : "connect", () => {
          hasLeft = true;
        });
    });
    sent.on("error", (error) => {
      if (outgoing.headersSent) return void incoming.resume();
      if (hasLeft) return void outgoing.destroy();
      const fault = socketFault(error) ?? "failed";
      outgoing.writeHead(/^(tls|certificate)_/.test(fault) ? 526 : 521, { [FAULT_HEADER]: fault }).end();
      incoming.resume();
    });
    sent.on("response", (answer) => {
      try {
        outgoing.sendDate = false;
        const headers = without(answer.rawHeaders, ["connection", "keep-alive"]);
        // `flushHeaders` would encode the headers' bytes as UTF-8.
        outgoing.writeHead(answer.statusCode ?? 520, answer.statusMessage, headers).write(Buffer.alloc(0));
        pipeline(answer, outgoing, ignore);
      } catch {
        outgoing.destroy();
      }
    });
    outgoing.on("close", () => outgoing.writableFinished || sent.destroy());
    return incoming.headers.upgrade ? sent.end() : incoming.pipe(sent);
  }

  #open({ method, url: path, headers: given, rawHeaders }: IncomingMessage): ClientRequest {
    // Any program of the machine can connect.
    if (given[RELAY_KEY_HEADER] !== this.#key) throw new Error("the relay's key is wrong");
    const to = JSON.parse(String(given[DESTINATION_HEADER])) as Destination;
    const { scheme, host, port } = addressOf(to.origin);
    const options = { ...HEAD, host, port, method, path, headers: { Host: to.host ?? new URL(to.origin).host } };
    const servername = to.servername ?? (isIP(host) ? "" : host);
    const sent =
      scheme === "http"
        ? http.request({ ...options, agent: this.#plain })
        : https.request({ ...options, servername, agent: this.#agentFor(to.ca) });
    // Node would add one of its own.
    sent.removeHeader("connection");
    const passed = without(rawHeaders, NOT_PASSED);
    for (let i = 0; i < passed.length; i += 2) sent.appendHeader(passed[i] as string, passed[i + 1] as string);
    return sent;
  }

  #agentFor(own: string | undefined): https.Agent {
    let agent = this.#secure.get(own);
    if (!agent) {
      // workerd trusts the system's authorities, which Node can list from version 22.15 on.
      const usual = tls.getCACertificates?.().concat(tls.getCACertificates("system")) ?? tls.rootCertificates;
      const ca = [...usual, ...this.#authorities, ...(own ? [own] : [])];
      agent = new https.Agent({ ...POOL, secureContext: tls.createSecureContext({ ca }) });
      if (this.#secure.size >= MAX_AGENTS) this.#secure.clear();
      this.#secure.set(own, agent);
    }
    return agent;
  }
}

function without(raw: readonly string[], names: readonly string[]): string[] {
  return raw.filter((_, i) => !names.includes((raw[i - (i % 2)] as string).toLowerCase()));
}
