/** A node's connection to the keeper of its Caddy. */
import { spawn } from "node:child_process";
import { createHash } from "node:crypto";
import { once } from "node:events";
import { openSync } from "node:fs";
import { readlink, rm } from "node:fs/promises";
import { connect, type NetConnectOpts, type Socket } from "node:net";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { programFile } from "../../../../infra/base/layout.ts";
import { splitLines } from "../../../../infra/base/runtime/lines.ts";
import { FROZEN, watchForFreeze } from "../../../../infra/base/runtime/watchdog.ts";
import { KEEPER_PID, onlyEssentials, type Ports, SOCKETS, servingConfig } from "./config.ts";
import { caddyVersion } from "./program.ts";

export interface Keeper {
  readonly exited: Promise<string>;
  /** With "wait", Caddy goes on until the next node holds it. */
  end(how: "wait" | "stop"): Promise<unknown>;
}

const MAX_SOCKET_PATH_BYTES = 100;
const STARTS_WITHIN_MS = 30_000;
const FOLLOWS_WITHIN_MS = 1_000;

const opened = new Map<string, number>();

/** A state directory may be too deep for the path of a Unix socket. */
export function socketPath(home: string, name: string): string {
  if (Buffer.byteLength(join(home, name)) <= MAX_SOCKET_PATH_BYTES) return join(home, name);
  const descriptor = opened.getOrInsertComputed(home, () => openSync(home, "r"));
  return `/proc/self/fd/${descriptor}/${name}`;
}

async function connected(to: () => NetConnectOpts): Promise<Socket | null> {
  try {
    const socket = connect(to()).on("error", () => undefined);
    await once(socket, "connect");
    return socket;
  } catch {
    return null;
  }
}

const toKeeper = (home: string): Promise<Socket | null> =>
  connected(() => ({ path: socketPath(home, SOCKETS.keeper) }));

async function listens(port: number): Promise<boolean> {
  return (await connected(() => ({ host: "127.0.0.1", port })))?.destroy() !== undefined;
}

export async function isKept(home: string): Promise<boolean> {
  return (await toKeeper(home))?.destroy() !== undefined;
}

/** Whether site processes of an earlier node still run. One of them then has the mesh port. */
export async function isHandedOver(home: string): Promise<boolean> {
  return (await connected(() => ({ path: socketPath(home, SOCKETS.sites) })))?.destroy() !== undefined;
}

/** The keeper and the site processes of an earlier node end when their sockets are gone. */
export async function declineHandOver(home: string): Promise<void> {
  for (const name of Object.values(SOCKETS)) await rm(join(home, name), { force: true });
}

/** Caddy itself may not notice, because it shares a port with another Caddy of the same user. */
export async function refuseUsedPorts({ httpPort, httpsPort }: Ports): Promise<void> {
  for (const port of [httpPort, httpsPort]) {
    if (await listens(port))
      throw new Error(
        `port ${port} is in use. If that is the system's Caddy, run systemctl disable --now caddy. To keep your own proxy, set caddy.enabled to false`,
      );
  }
}

/** Takes over the Caddy of the previous node, or starts one. */
export async function holdCaddy(home: string, ports: Ports, output: (line: string) => void): Promise<Keeper> {
  const version = await caddyVersion();
  const facts = [servingConfig(ports, "http://keeper", version), version, home, process.getuid?.()];
  const fingerprint = createHash("sha256").update(JSON.stringify(facts, onlyEssentials)).digest("hex");
  const running = await hold(home, fingerprint, output);
  if (running) return running;
  await refuseUsedPorts(ports);
  const child = spawn(process.execPath, [programFile("caddy-keeper"), JSON.stringify([ports, fingerprint, version])], {
    cwd: home,
    env: { PATH: process.env.PATH },
    stdio: ["ignore", "ignore", "ignore", "ipc"],
    detached: true,
  });
  await Promise.race([once(child, "message"), once(child, "exit")]);
  if (child.connected) child.disconnect();
  child.unref();
  const keeper = await hold(home, fingerprint, output);
  if (!keeper) throw new Error("the process that keeps Caddy has ended at its start");
  const deadline = performance.now() + STARTS_WITHIN_MS;
  while (!((await listens(ports.httpPort)) && (await listens(ports.httpsPort)))) {
    if (performance.now() > deadline) await keeper.end("stop");
    const ending = await Promise.race([keeper.exited, sleep(25, null)]);
    if (ending === null) continue;
    const advice = ending.includes("permission denied") ? ". Run sudo mpreg join --install" : "";
    throw new Error(`Caddy ${ending}${advice}`);
  }
  return keeper;
}

/** A keeper with another fingerprint ends, and the result is then null. */
async function hold(home: string, fingerprint: string, output: (line: string) => void): Promise<Keeper | null> {
  const socket = await toKeeper(home);
  if (!socket) return null;
  const pid = Number(await readlink(join(home, KEEPER_PID)).catch(() => undefined));
  socket.write(`${fingerprint}\n`);
  const lines = splitLines(socket);
  let isFrozen = false;
  const kill = (): void => {
    isFrozen = true;
    try {
      // Caddy ends with its keeper.
      process.kill(pid, "SIGKILL");
    } catch {
      // It has just ended.
    }
  };
  // Each TLS handshake waits for the keeper too.
  const watched = [SOCKETS.probes, SOCKETS.keeper].map((name) => ({ path: socketPath(home, name) }));
  const watches = watched.map((at) => watchForFreeze(at, kill));
  if ((await lines.next().catch(() => null))?.done !== false) {
    for (const stop of watches) stop();
    // The ports are free only when Caddy has followed its keeper.
    if (isFrozen) await sleep(FOLLOWS_WITHIN_MS);
    return null;
  }
  const read = async (): Promise<string> => {
    let fatal = "";
    for await (const line of lines) {
      if (line.startsWith("Error: ")) fatal = line.slice("Error".length);
      else output(line);
    }
    return `has ended${fatal}`;
  };
  const exited = read()
    .catch(() => "has ended")
    .then((how) => {
      for (const stop of watches) stop();
      return isFrozen ? FROZEN : how;
    });
  return {
    exited,
    end(how) {
      socket.write(`${how}\n`);
      if (how === "wait") socket.end();
      return exited;
    },
  };
}
