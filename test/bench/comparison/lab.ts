/** Three voters on loopback, with the profile `responsive`. Each is a `start-node` process, and the only hub of its region. */
import { type ChildProcess, spawn } from "node:child_process";
import { createHmac, randomBytes } from "node:crypto";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { type AddressInfo, createServer } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { issueToken } from "../../../infra/base/runtime/tokens.ts";
import { type Patience, until } from "../../planet/local-planet.ts";

const COMMAND = join(import.meta.dirname, "../../../infra/bin/mpreg.js");
const ISSUER = "mpreg-federation";
/** Nobody waits for a node whose process has ended. */
export const SET_UP: Patience = { withinMs: 90_000, everyMs: 50, isFatal: (error) => error instanceof Ended };
const CALL_TIMEOUT_MS = 5_000;
/** Arbitrary, distinct locations for the regions. */
const PLACES = [
  { latitude: 40.71, longitude: -74.01 },
  { latitude: 51.51, longitude: -0.13 },
  { latitude: 1.35, longitude: 103.82 },
];

interface GroupStatus {
  readonly term: number;
  readonly leader: string | null;
  readonly voters: readonly string[];
  readonly outgoing: readonly string[] | null;
  readonly quorum: { readonly have: number; readonly need: number };
}

interface Node {
  readonly id: string;
  readonly url: string;
  readonly file: string;
  readonly stateDir: string;
  process: ChildProcess | null;
}

export class Lab {
  readonly #directory: string;
  readonly #key: string;
  readonly #nodes: Node[] = [];
  token = "";

  private constructor(directory: string, key: string) {
    this.#directory = directory;
    this.#key = key;
  }

  /** Starts the group, and waits until all nodes vote and agree on the leader. */
  static async start(): Promise<Lab> {
    const key = randomBytes(24).toHex();
    const lab = new Lab(await mkdtemp(join(tmpdir(), "mpreg-voters-")), key);
    try {
      await lab.#start();
    } catch (error) {
      await lab.stop();
      throw error;
    }
    return lab;
  }

  get urls(): string[] {
    return this.#nodes.map(({ url }) => url);
  }

  get pids(): number[] {
    return this.#nodes.flatMap((node) => node.process?.pid ?? []);
  }

  urlOf(id: string): string {
    return this.#node(id).url;
  }

  /** Signs an admin's token. */
  tokenFor(subject: string): Promise<string> {
    const roles = { adminRoles: ["federation_admin"], operatorRoles: ["federation_operator"] };
    const security = { issuer: ISSUER, audience: null, ...roles };
    return issueToken(this.#key, security, { role: "admin", subject, expiresInMs: 3_500_000 });
  }

  async leader(): Promise<string> {
    for (const { id } of this.#nodes) {
      const { leader } = await this.#status(id);
      if (leader !== null) return leader;
    }
    throw new Error("nobody leads");
  }

  async #status(id: string): Promise<GroupStatus> {
    const { groups } = (await this.#get(id, "/api/consensus/status")) as { groups: Record<string, GroupStatus> };
    const { global } = groups;
    if (!global) throw new Error(`${id} is in no group global`);
    return global;
  }

  /** Waits until every node votes, all agree on the leader, and a write through each succeeds. */
  async #whole(): Promise<void> {
    const voters = PLACES.length;
    await until("all vote, and know one leader", SET_UP, async () => {
      const all = await Promise.all(this.#nodes.map(({ id }) => this.#status(id)));
      const [first] = all;
      return all.every(
        (group) =>
          group.leader !== null &&
          group.leader === first?.leader &&
          group.term === first.term &&
          group.voters.length === voters &&
          group.outgoing === null &&
          group.quorum.have === voters,
      );
    });
    for (const url of this.urls) await until(`a write at ${url}`, SET_UP, () => this.#put(url, "bench/read"));
  }

  /** Returns whether the write was acknowledged. */
  async #put(url: string, key: string): Promise<boolean> {
    const response = await fetch(`${url}/api/state/${key}`, {
      method: "PUT",
      headers: { authorization: `Bearer ${this.token}`, "content-type": "application/json" },
      body: "1",
      signal: AbortSignal.timeout(CALL_TIMEOUT_MS),
    });
    await response.arrayBuffer();
    return response.ok;
  }

  async stop(): Promise<void> {
    for (const { process: parent } of this.#nodes) parent?.kill("SIGKILL");
    await sleep(200);
    await rm(this.#directory, { recursive: true, force: true, maxRetries: 5 });
  }

  async #start(): Promise<void> {
    this.token = await this.tokenFor("bench");
    for (const [at, place] of PLACES.entries()) {
      const id = at === 0 ? "global-hub" : `regional-${at}`;
      const port = await freePort();
      const file = join(this.#directory, `${id}.yaml`);
      await writeFile(file, this.#nodeFile(id, at, place, port));
      const stateDir = join(this.#directory, id);
      this.#nodes.push({ id, url: `http://127.0.0.1:${port}`, file, stateDir, process: null });
    }
    // In a fresh clone the first node builds the console, which the others then reuse.
    for (const node of this.#nodes) await this.#run(node);
    await this.#whole();
  }

  #nodeFile(id: string, at: number, place: (typeof PLACES)[number], port: number): string {
    return [
      `node: { id: ${id}, region: region-${at}, hub_tier: ${at === 0 ? "global" : "regional, parent_hub: global-hub"}, coordinates: { latitude: ${place.latitude}, longitude: ${place.longitude} } }`,
      "profile: responsive",
      `network: { listen_port: ${port} }`,
      "limits: { max_writes_per_second: 100000 }",
      "monitoring: { metrics_enabled: false }",
      "security:",
      "  tls_enabled: false",
      `  authentication: { method: jwt, secret_key: "\${JWT_SECRET_KEY}", issuer: ${ISSUER} }`,
      // The peers' look-ups and proxies check no token either.
      "  authorization: { open: [/health, /api/route, /proxy] }",
    ].join("\n");
  }

  /** Starts a node and waits until it responds. `#whole` waits until it has also joined the group. */
  async #run(node: Node): Promise<void> {
    const [first] = this.#nodes;
    const args = [COMMAND, "start-node", "--config", node.file, "--state-dir", node.stateDir];
    if (node !== first) args.push("--seed", `global-hub=${first?.url}`);
    const peerKey = createHmac("sha256", this.#key).update("peers").digest("hex");
    const env = { ...process.env, JWT_SECRET_KEY: this.#key, MPREG_PEER_KEY: peerKey };
    const child = spawn(process.execPath, args, { env, stdio: ["ignore", "ignore", "pipe"] });
    let said = "";
    child.stderr.on("data", (chunk: Buffer) => {
      said = (said + chunk.toString()).slice(-4_000);
    });
    node.process = child;
    await until(`${node.id} answers`, SET_UP, async () => {
      if (child.exitCode !== null) throw new Ended(`${node.id} ended with ${child.exitCode}:\n${said}`);
      return (await fetch(`${node.url}/health`, { signal: AbortSignal.timeout(CALL_TIMEOUT_MS) })).status !== 404;
    });
  }

  #node(id: string): Node {
    const node = this.#nodes.find((candidate) => candidate.id === id);
    if (!node) throw new Error(`no node ${id}`);
    return node;
  }

  async #get(id: string, path: string): Promise<unknown> {
    const response = await fetch(`${this.urlOf(id)}${path}`, {
      headers: { authorization: `Bearer ${this.token}` },
      signal: AbortSignal.timeout(CALL_TIMEOUT_MS),
    });
    if (!response.ok) throw new Error(`${id} ${path}: ${response.status}`);
    return response.json();
  }
}

class Ended extends Error {}

export async function freePort(): Promise<number> {
  const server = createServer();
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", () => resolve()));
  const { port } = server.address() as AddressInfo;
  await new Promise((resolve) => server.close(resolve));
  return port;
}
