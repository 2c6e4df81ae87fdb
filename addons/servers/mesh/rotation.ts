/** Changes the signing secret of all servers, one server at a time. Any two of them share a secret at every moment. */
import { randomBytes } from "node:crypto";
import { setTimeout as sleep } from "node:timers/promises";
import { CommandError } from "../../../infra/base/errors.ts";
import { type KeyedServer, type KeyOrder, keptFor, sendOrder } from "./key-orders.ts";
import type { MeshFault } from "./wire.ts";

export interface Keyring {
  /** The first one signs, and all are trusted. */
  readonly secrets: readonly string[];
  /** The index of the unfinished step. */
  readonly rotation?: number | undefined;
}

type Server = KeyedServer & { readonly name: string };

interface Rotation {
  readonly servers: readonly Server[];
  /** Called before any server gets the secrets, so that an interrupted change can go on. */
  readonly save: (keyring: Keyring) => Promise<void>;
  readonly progress: (line: string) => void;
}

const STEPS = ["accepts the new secret", "signs with the new secret", "refuses the old secret"];
const POLL_MS = 100;
const SETTLES_WITHIN_MS = 120_000;
/** A server that stops answering may only be restarting. */
const RETURNS_WITHIN_MS = 20_000;
const AGAIN = "Then run mpreg rotate-key again";

/** Returns the names of the servers that were not reached. They fetch the new secret from the others. */
export async function rotateSecret(keyring: Keyring, { servers, save, progress }: Rotation): Promise<string[]> {
  let secrets =
    keyring.rotation === undefined ? [keyring.secrets[0] as string, randomBytes(32).toHex()] : keyring.secrets;
  let changed: Server[] = [];
  let generation = 0;
  for (let step = keyring.rotation ?? 0; step < STEPS.length; step++) {
    const found = await Promise.all(servers.map((server) => sendOrder(server, null).catch(() => null)));
    // The clock puts it above the generation of a dead server too.
    generation = 1 + Math.max(generation, Date.now(), ...found.map((status) => status?.generation ?? 0));
    const living = servers.filter((server, i) => found[i] || changed.includes(server));
    if (living.length > 0) await save({ secrets, rotation: step });
    changed = [];
    for (const server of living) {
      if (!(await obeys(server, { generation, secrets }))) continue;
      changed.push(server);
      progress(`${server.name} ${STEPS[step]}`);
    }
    if (changed.length === 0) throw noServer(servers);
    secrets = step === 0 ? secrets.toReversed() : secrets.slice(0, 1);
  }
  // Any earlier, servers would fetch these orders out of turn.
  const orders = await Promise.all(servers.map(({ key }) => keptFor(key, { generation, secrets })));
  const last = { generation: generation + 1, secrets, kept: Object.assign({}, ...orders) };
  if (!(await Promise.all(changed.map((server) => obeys(server, last)))).includes(true)) throw noServer(servers);
  await save({ secrets, rotation: undefined });
  return servers.filter((server) => !changed.includes(server)).map(({ name }) => name);
}

/** False if the server has died. */
async function obeys(server: Server, order: KeyOrder): Promise<boolean> {
  const startedAt = performance.now();
  for (let answeredAt = startedAt; performance.now() - answeredAt < RETURNS_WITHIN_MS; await sleep(POLL_MS)) {
    const status = await sendOrder(server, order).catch((error: MeshFault) => {
      if (error.fault === "failed")
        throw new CommandError(`${server.name} cannot store the secret. Check its disk. ${AGAIN}`);
    });
    if (!status) continue;
    if (status.generation > order.generation)
      throw new CommandError(`another mpreg rotate-key is changing ${server.name}. Let that one finish`);
    if (status.isSettled) return true;
    answeredAt = performance.now();
    if (answeredAt - startedAt > SETTLES_WITHIN_MS)
      throw new CommandError(`${server.name} does not start with the changed secret. Fix what its log names. ${AGAIN}`);
  }
  return false;
}

function noServer([first]: readonly Server[]): CommandError {
  return new CommandError(`no server answers at port ${first?.port}. Check the nodes and their firewalls. ${AGAIN}`);
}
