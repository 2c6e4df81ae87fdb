/** Gives the transport its connections to applications that listen on the loopback of a node. */
import type { Socket } from "node:net";
import { setTimeout as sleep } from "node:timers/promises";
import { createSecureContext } from "node:tls";
import { addressOf, nodeAddressOf } from "../../../hub-core/base/network/endpoint-address.ts";
import { Origin } from "../../../infra/base/http/origin.ts";
import { feedToken } from "../../../lib/http/feed-token.ts";
import type { Restarting } from "../../../lib/proxy/transport.ts";
import { ask, type Callee, call, connectToApplication, MeshFault } from "./wire.ts";

/** Nothing here is secret. */
export interface MeshSettings {
  /** This node's own address. */
  readonly address: string;
  readonly port: number;
  readonly applicationPorts: readonly number[];
  /** Only these are trusted, and no public authority. */
  readonly authorities: readonly string[];
}

const MAX_ORIGINS = 4_096;
const RESTARTS_WITHIN_MS = 30_000;
/** The port is closed for a moment while it passes to another process. Failing over then would end visitors' sessions. */
const HAND_OVER_MS = 1_000;
const RETRY_MS = 100;

export class MeshClient {
  readonly #settings: MeshSettings;
  readonly #trust: Callee["trust"];
  readonly #token: Promise<string>;
  readonly #origins = new Map<string, Origin>();

  constructor(settings: MeshSettings, peerKeys: readonly string[]) {
    this.#settings = settings;
    this.#trust = createSecureContext({ ca: [...settings.authorities] });
    this.#token = feedToken(peerKeys);
  }

  /** Null if the URL is not a node endpoint. */
  originOf(url: string): Origin | null {
    const known = this.#origins.get(url);
    if (known) return known;
    const address = nodeAddressOf(url);
    if (address === null) return null;
    const origin = this.#create(url, address);
    if (this.#origins.size >= MAX_ORIGINS) this.#origins.clear();
    this.#origins.set(url, origin);
    return origin;
  }

  async ask(address: string, topic: string, value: unknown): Promise<unknown> {
    return ask(this.#callee(address), { topic, value, token: await this.#token });
  }

  #callee(address: string): Callee {
    return { address: address.replace(/^\[|\]$/g, ""), port: this.#settings.port, trust: this.#trust };
  }

  #create(url: string, address: string): Origin {
    const { scheme, port } = addressOf(url);
    if (scheme !== "http") return new Origin(url, () => Promise.reject(new MeshFault("tls_missing")));
    if (address === this.#settings.address)
      return new Origin(url, () => connectToApplication(port, this.#settings.applicationPorts));
    const open = async (topic: string): Promise<Socket> =>
      (await call(this.#callee(address), { topic, value: port, token: await this.#token })).socket;
    return new RemoteApplication(url, open).origin;
  }
}

/** An application behind another node. Its connections are reused only while a watch shows that the node stays. */
class RemoteApplication {
  readonly origin: Origin;
  readonly #open: (topic: "connect" | "watch") => Promise<Socket>;
  #watch: Promise<Socket> | null = null;
  /** Kept until the node is back, so that requests stop waiting for a node that stays away. */
  #return: Promise<boolean> | null = null;
  /** The first refusal since the node last answered. */
  #refusedAt: number | null = null;

  constructor(url: string, open: (topic: string) => Promise<Socket>) {
    this.origin = new Origin(url, () => this.#connect());
    this.#open = open;
  }

  async #connect(): Promise<Socket> {
    // A machine that has lost power has not closed the watch. It answers this byte with a reset.
    this.#watched().then(
      (watch) => watch.write("\n"),
      () => undefined,
    );
    try {
      return await this.#open("connect");
    } catch (error) {
      if (!isMachineUp(error)) throw error;
      this.#refusedAt ??= performance.now();
      if (performance.now() < this.#refusedAt + HAND_OVER_MS) return sleep(RETRY_MS).then(() => this.#connect());
      throw Object.assign(error as MeshFault, { isBack: (withinMs) => this.#isBack(withinMs) } satisfies Restarting);
    }
  }

  #watched(): Promise<Socket> {
    if (this.#watch) return this.#watch;
    const lost = (): void => {
      this.#watch = null;
      this.origin.setReuse(false);
    };
    this.#watch = this.#open("watch");
    this.#watch.then((socket) => {
      this.#return = null;
      this.#refusedAt = null;
      this.origin.setReuse(true);
      socket.unref().on("close", lost).resume();
    }, lost);
    return this.#watch;
  }

  #isBack(withinMs: number): Promise<boolean> {
    this.#return ??= this.#awaitReturn();
    return Promise.race([
      this.#return,
      sleep(Math.max(0, Math.min(withinMs, RESTARTS_WITHIN_MS)), false, { ref: false }),
    ]);
  }

  async #awaitReturn(): Promise<boolean> {
    for (const deadline = performance.now() + RESTARTS_WITHIN_MS; performance.now() < deadline;) {
      await sleep(RETRY_MS, null, { ref: false });
      try {
        await this.#watched();
        this.#return = null;
        return true;
      } catch (error) {
        if (!isMachineUp(error)) break;
      }
    }
    return false;
  }
}

/** True if the machine answers in place of its node, as it does during a restart. */
function isMachineUp(error: unknown): boolean {
  const { fault, cause } = error as MeshFault;
  const code = (cause as NodeJS.ErrnoException | undefined)?.code ?? "";
  return fault === "node_unreachable" && ["ECONNREFUSED", "ECONNRESET", "EPIPE"].includes(code);
}
