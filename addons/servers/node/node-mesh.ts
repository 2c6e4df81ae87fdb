/** A node's part in the mesh: its port, its current secrets, and the certificates that follow from them. */
import { open, rm } from "node:fs/promises";
import { dirname, join } from "node:path";
import type { SecureContext } from "node:tls";
import type { NodeFile } from "../../../hub-core/base/config/index.ts";
import { addressOf } from "../../../hub-core/base/network/endpoint-address.ts";
import { readDisposableJson, writeJson } from "../../../infra/base/runtime/files.ts";
import type { Secrets } from "../../../infra/base/runtime/secrets.ts";
import { pause } from "../../../lib/waits.ts";
import { authorityOf, certificateFor, type KeyPair } from "../mesh/authority.ts";
import { type KeyOrder, MISSED_TOPIC, missedOrder, ORDER_TOPIC, opened, sealed } from "../mesh/key-orders.ts";
import { MeshClient, type MeshSettings } from "../mesh/mesh-client.ts";
import { type Answerer, contextFor, type MeshListener, MeshServer } from "../mesh/mesh-server.ts";
import type { Certificates } from "./certificates.ts";
import { bindAddress } from "./metrics-port.ts";
import type { TopicLog } from "./node-log.ts";
import { derivedPeerKey } from "./node-secrets.ts";

interface NodeMeshOptions extends NonNullable<NodeFile["mesh"]> {
  readonly node: Pick<NodeFile, "hub" | "listenHost">;
  readonly home: string;
  /** The configured secrets. They apply until the first order. */
  readonly secrets: readonly string[];
  readonly log: TopicLog;
}

/** Everything that is made from the secrets of one order. */
interface Credentials {
  readonly secrets: readonly string[];
  readonly peerKeys: readonly string[];
  readonly keyPair: KeyPair;
  readonly secureContext: SecureContext;
  readonly settings: MeshSettings;
  readonly client: MeshClient;
}

interface RunningNode {
  /** Whether the hub and the site processes run with the credentials in use. */
  readonly isSettled: () => Promise<boolean>;
}

const ASK_PEERS_MS = 15_000;
/** A machine that reaches no peer is the one that gets replaced, and must learn that as soon as it is back. */
const ASK_WHILE_CUT_OFF_MS = 1_000;
/** A site process of the previous node serves the port until it notices this node. */
const PORT_FREE_WITHIN_MS = 10_000;

const orderFile = (home: string): string => join(home, "key-order.json");

/** Its secrets replace the one in the node file. */
export async function storedOrder(home: string, serverKey: string): Promise<KeyOrder | null> {
  return opened("order", await readDisposableJson(orderFile(home)), serverKey);
}

export class NodeMesh implements Secrets {
  readonly #options: NodeMeshOptions;
  readonly #server: MeshServer;
  readonly #ending = new AbortController();
  readonly #replaced = new AbortController();
  #order: KeyOrder;
  #ordered: Credentials;
  #used: Credentials;
  #obeying: Promise<unknown> = Promise.resolve();

  static async open(options: NodeMeshOptions): Promise<NodeMesh> {
    const { home, serverKey, secrets } = options;
    const order = (await storedOrder(home, serverKey)) ?? { generation: 0, secrets };
    return new NodeMesh(options, order, await credentialsOf(order.secrets, options));
  }

  private constructor(options: NodeMeshOptions, order: KeyOrder, credentials: Credentials) {
    this.#options = options;
    this.#order = order;
    if (order.isReplaced) this.#replaced.abort();
    this.#ordered = credentials;
    this.#used = credentials;
    this.#server = new MeshServer({ applicationPorts: options.applicationPorts, credentials: () => this.#used });
    this.#server.answer(MISSED_TOPIC, (recipient) => this.#order.kept?.[String(recipient)], { needsToken: false });
  }

  /** Aborts when another machine has taken this server's name. */
  get replaced(): AbortSignal {
    return this.#replaced.signal;
  }

  get userKey(): string {
    return this.#used.secrets[0] as string;
  }

  get previousUserKeys(): readonly string[] {
    return this.#used.secrets.slice(1);
  }

  get peerKey(): string {
    return this.#used.peerKeys[0] as string;
  }

  get previousPeerKey(): string | undefined {
    return this.#used.peerKeys[1];
  }

  get settings(): MeshSettings {
    return this.#used.settings;
  }

  get listener(): MeshListener {
    return { host: bindAddress(this.#options.node.listenHost), keyPair: this.#used.keyPair };
  }

  get client(): MeshClient {
    return this.#used.client;
  }

  /** The certificates of the latest order. The node restarts its hub when they change, as for renewed files. */
  certificates(otherAuthorities: readonly string[]): Certificates {
    const { keyPair, settings } = this.#ordered;
    return { keyPair, authorities: [...otherAuthorities, ...settings.authorities] };
  }

  /** Call when the hub starts with these certificates, so that all parts of the node change their keys together. */
  use({ keyPair }: Certificates): void {
    if (keyPair === this.#ordered.keyPair) this.#used = this.#ordered;
  }

  /** Answers the other nodes' `ask`. */
  answer(topic: string, answerer: Answerer): void {
    this.#server.answer(topic, answerer);
  }

  ask(address: string, topic: string, value: unknown): Promise<unknown> {
    return this.client.ask(address, topic, value);
  }

  /** With `path`, a site process has the port, and passes the questions on to that Unix socket. */
  async listen(running: RunningNode, path?: string): Promise<void> {
    this.#server.answer(ORDER_TOPIC, (text) => this.#receive(text, running), { needsToken: false });
    if (path) await rm(path, { force: true });
    await this.#server.listen(
      path ? { path } : { host: this.listener.host, port: this.#options.port },
      PORT_FREE_WITHIN_MS,
    );
  }

  /** Returns false if requests were cut off after `graceMs`. */
  stop(graceMs: number): Promise<boolean> {
    this.#ending.abort();
    return this.#server.close(graceMs);
  }

  /** Asks the nodes at these URLs for missed orders until `stop`. Resolves after the first round. */
  async follow(peers: () => readonly string[]): Promise<void> {
    const { port, serverKey: key } = this.#options;
    const askPeer = async (url: string): Promise<void> => {
      const order = await missedOrder({ address: addressOf(url).host, port, key });
      if (order) await this.#obey(order);
    };
    const asked = await Promise.allSettled([...new Set(peers())].map(askPeer));
    const isCutOff = asked.length > 0 && asked.every(({ status }) => status === "rejected");
    void pause(isCutOff ? ASK_WHILE_CUT_OFF_MS : ASK_PEERS_MS, this.#ending.signal).then(
      (goesOn) => goesOn && void this.follow(peers),
    );
  }

  async #receive(text: unknown, running: RunningNode): Promise<string | null> {
    const { serverKey } = this.#options;
    const request = await opened("request", text, serverKey);
    if (request === null) return null;
    if (request.order) await this.#obey(request.order);
    if (request.kept) await this.#change(() => ({ kept: { ...request.kept } }));
    const { generation } = this.#order;
    const isSettled = this.#used === this.#ordered && (await running.isSettled());
    return sealed("status", { nonce: request.nonce, generation, isSettled }, serverKey);
  }

  #obey(order: KeyOrder): Promise<void> {
    return this.#change(({ generation, secrets }) => {
      if (order.generation <= generation) return null;
      return order.isReplaced ? { ...order, secrets } : order;
    });
  }

  #change(changesOf: (current: KeyOrder) => Partial<KeyOrder> | null): Promise<void> {
    const { home, serverKey, log } = this.#options;
    const done = this.#obeying.then(async () => {
      const changes = changesOf(this.#order);
      if (changes === null) return;
      const next = { ...this.#order, ...changes, kept: { ...this.#order.kept, ...changes.kept } };
      if (next.isReplaced) this.#replaced.abort();
      await writeDurably(orderFile(home), await sealed("order", next, serverKey));
      if (next.secrets.join() !== this.#order.secrets.join()) {
        this.#ordered = await credentialsOf(next.secrets, this.#options);
        log("info", "received a change of the signing secret");
      }
      this.#order = next;
    });
    this.#obeying = done.catch((error: Error) => log("error", `the signing secret cannot change: ${error.message}`));
    return done;
  }
}

async function credentialsOf(secrets: readonly string[], options: NodeMeshOptions): Promise<Credentials> {
  const { node, port, applicationPorts } = options;
  const address = addressOf(node.hub.address).host;
  const keyPair = await certificateFor(address, secrets[0] as string);
  const settings = { address, port, applicationPorts, authorities: await Promise.all(secrets.map(authorityOf)) };
  const peerKeys = secrets.map((secret) => derivedPeerKey(secret.trim()));
  const secureContext = contextFor(keyPair);
  return { secrets, peerKeys, keyPair, secureContext, settings, client: new MeshClient(settings, peerKeys) };
}

/** A power loss must not bring back a secret that the node has confirmed as retired. */
async function writeDurably(file: string, value: string): Promise<void> {
  await writeJson(file, value);
  for (const path of [file, dirname(file)]) {
    const handle = await open(path);
    await handle.sync().finally(() => handle.close());
  }
}
