/** Supervises a node's Caddy, and provides it with certificates and with the answers to challenges. */

import { once } from "node:events";
import { chmod, rm } from "node:fs/promises";
import type { Server } from "node:http";
import { join } from "node:path";
import type { CaddySettings } from "../../../../hub-core/base/config/caddy.ts";
import { createLimitedServer } from "../../../../infra/base/http/limited-server.ts";
import { SupervisedProcess } from "../../../../infra/base/runtime/supervised-process.ts";
import { pause } from "../../../../lib/waits.ts";
import { type CertificatesOptions, HostCertificates } from "./certificates.ts";
import { CHALLENGE_PATH, SOCKETS } from "./config.ts";
import { holdCaddy, type Keeper, socketPath } from "./keeper.ts";
import { Orders } from "./order.ts";
import { OWN, pemOf } from "./store.ts";

interface CaddyOptions extends Omit<CertificatesOptions, "authority" | "directory"> {
  /** With an absolute `acmeRoot`. */
  readonly settings: CaddySettings;
  readonly addresses: () => Promise<readonly string[]>;
  /** Each reads one of the user's certificates. */
  readonly own: readonly (() => Promise<{ readonly cert: string; readonly key: string }>)[];
  readonly output: (line: string) => void;
}

const STEP_MS = 1_000;
const TOKEN = /^[\w-]{22,128}$/;

/** `home` is the node's directory. */
export const caddyHome = (home: string): string => join(home, "caddy");

export class Caddy {
  readonly certificates: HostCertificates;
  readonly #options: CaddyOptions;
  readonly #ending: AbortController;
  readonly #keeper: SupervisedProcess<Keeper>;
  readonly #challenges: Server;
  #own: readonly string[] = [];
  readonly #ownFaults: string[] = [];

  static async open(options: CaddyOptions): Promise<Caddy> {
    const { home, settings, addresses } = options;
    const ending = new AbortController();
    const authority = new Orders({ home: join(home, "orders"), settings, addresses, stop: ending.signal });
    const certificates = await HostCertificates.open({ ...options, authority, directory: settings.acmeDirectory });
    // Only the directory protects the sockets in it.
    await chmod(home, 0o700);
    return new Caddy(options, certificates, ending);
  }

  private constructor(options: CaddyOptions, certificates: HostCertificates, ending: AbortController) {
    const { home, settings, output, log } = options;
    const { httpPort, httpsPort, trustedProxies } = settings;
    this.certificates = certificates;
    this.#options = options;
    this.#ending = ending;
    this.#keeper = new SupervisedProcess({
      name: "Caddy",
      start: () => holdCaddy(home, { httpPort, httpsPort, trustedProxies }, output),
      log: (line) => log("warn", line),
      changed: () => undefined,
    });
    this.#challenges = createLimitedServer(async ({ url = "", headers }, response) => {
      const [host = ""] = (headers.host ?? "").toLowerCase().split(":");
      const token = url.slice(CHALLENGE_PATH.length);
      const answer = TOKEN.test(token) ? await certificates.challenge(host, token) : null;
      response.writeHead(answer === null ? 404 : 200, { "content-type": "text/plain" }).end(answer);
    });
  }

  async start(): Promise<void> {
    const path = socketPath(this.#options.home, SOCKETS.challenges);
    await rm(path, { force: true });
    await once(this.#challenges.listen(path), "listening");
    await this.#keeper.start();
    void this.#follow();
  }

  async #follow(): Promise<void> {
    do {
      await this.#readOwn();
      void this.certificates.step(this.#own);
    } while (await pause(STEP_MS, this.#ending.signal));
  }

  /** A certificate stays in use while its files are unusable, as in the middle of a renewal. */
  async #readOwn(): Promise<void> {
    const { own, log } = this.#options;
    const reading = own.map((read, i) =>
      read().then(
        ({ cert, key }) => pemOf(OWN, cert, key),
        ({ message }: Error) => {
          if (message !== this.#ownFaults[i]) log("warn", message);
          this.#ownFaults[i] = message;
          return this.#own[i] ?? "";
        },
      ),
    );
    const pems = await Promise.all(reading);
    if (pems.join() !== this.#own.join()) this.#own = pems;
  }

  /** With "wait", Caddy goes on serving until the next node starts. */
  async end(how: "wait" | "stop"): Promise<void> {
    this.#ending.abort();
    this.#challenges.close().closeAllConnections();
    await (await this.#keeper.release())?.end(how);
  }
}
