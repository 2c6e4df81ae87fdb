/** The steps at the hubs when a server leaves or returns. */

import { setTimeout as sleep } from "node:timers/promises";
import { requiredVotes } from "../../../hub-core/base/voting/required-votes.ts";
import { callOk, type Target } from "../../../infra/base/api.ts";
import { CommandError } from "../../../infra/base/errors.ts";
import { departed, drained, unfinishedText } from "../../../infra/base/rollout/hub-duties.ts";
import { passBallot } from "../../../infra/cli/ballot.ts";
import { decidedStates, PREFIX } from "../../../infra/cli/commands/catalog/regions.ts";
import { unknownLosses } from "../../../infra/cli/commands/look-up.ts";
import { type Consent, guard } from "../../../infra/cli/guard.ts";
import { endSteps, progress, step } from "../../../infra/cli/output.ts";
import { accessOf } from "../../../infra/cli/target.ts";
import { DEFAULT_STATE_DIR } from "../../../infra/local/federation-state.ts";
import { unknownEffect } from "../../../lib/losses.ts";
import { apiUrlOf, PORTS, type Server } from "../deploy/join-file.ts";
import { acceptsWrites, probe } from "../deploy/reach.ts";
import { keptFor, REPLACED, sendOrder } from "../mesh/key-orders.ts";

const HAND_OVER_MS = 30_000;
const LEAVES_DNS_WITHIN_MS = 90_000;
const POLL_MS = 500;
/** The default share of the votes that a write needs. */
const THRESHOLD = 0.6;

export async function refuseWithoutQuorum({ name }: Server, others: readonly Server[]): Promise<void> {
  const probes = await Promise.all(others.map((other) => probe(apiUrlOf(other))));
  if (probes.filter(acceptsWrites).length >= requiredVotes(others.length, THRESHOLD)) return;
  const dead = others.filter((_, i) => !probes[i]?.health).map((other) => other.name);
  throw new CommandError(
    dead.length > 0
      ? `without ${name}, too few servers would be left to accept changes. First start, replace or remove ${dead.join(", ")}`
      : `the other servers accept no changes now, and mpreg servers shows why. If they lack the vote of ${name}, start or replace it first`,
  );
}

/** Undefined if the server has never joined. */
async function stateOf(target: Target, { name }: Server): Promise<string | undefined> {
  const { hubs } = await callOk(target, ({ api }) => api.registry.status.$get());
  return hubs.find(({ hub_id }) => hub_id === name)?.state;
}

/** Without its key, the folder could no longer replace a server whose vote the others need. */
export async function refuseVoter(target: Target, { name }: Server): Promise<void> {
  const { consensus } = await callOk(target, ({ api }) => api.status.$get());
  if (consensus.global?.voters.includes(name))
    throw new CommandError(
      `${name} has a vote, which --files-only cannot end. Leave out that flag. If the others accept no changes, first start or replace ${name}`,
    );
}

/** An active cluster stays active at a new address, where its database may be empty. A dead server may only have moved. */
export async function guardMovingActive(
  target: Target | null,
  moved: readonly string[],
  isRunning: boolean,
  consent: Consent,
): Promise<void> {
  if (target === null) return guard([unknownEffect("no server answers")], consent);
  const losses: string[] = [];
  const listed = await callOk(target, ({ api }) => api.sites.$get({ query: {} })).catch(
    (error: unknown) => void losses.push(...unknownLosses(error)),
  );
  for (const { name, active, clusters } of listed?.services ?? []) {
    if (!active?.cluster_id || !moved.includes(active.cluster_id)) continue;
    const risk = `${active.cluster_id} is the active cluster of ${name}, so the new machine would get its writes without a promotion`;
    const others = clusters.flatMap(({ cluster_id, healthy }) =>
      healthy && !moved.includes(cluster_id) ? cluster_id : [],
    );
    const standby = others.find((id) => !active.former_primaries?.includes(id));
    if (isRunning && standby) throw new CommandError(`${risk}. First run mpreg services promote ${name} ${standby}`);
    if (isRunning && others[0])
      throw new CommandError(
        `${risk}. First give the former primary ${others[0]} the current data, run mpreg services readmit ${name} ${others[0]}, and promote it`,
      );
    losses.push(`${risk}. Start the application there only when it has the current data`);
  }
  await guard(losses, consent);
}

/** Explains why the hubs cannot take the server's address out of DNS. */
async function stayingRecords(target: Target, { name }: Server): Promise<string[]> {
  const { hosts } = await callOk(target, ({ api }) => api["dns-records"].$get({ query: {} }));
  return hosts.flatMap(({ host, addresses }) =>
    addresses.flatMap(({ hub_id, value, stays }) =>
      hub_id === name && stays ? `warning: ${host} still leads to ${value} (${stays}). Read mpreg dns` : [],
    ),
  );
}

/** Ends the server's part in DNS, and its vote. */
export async function retire(target: Target, server: Server): Promise<void> {
  const { name } = server;
  const state = await stateOf(target, server);
  if (state === undefined || state === "left") return;
  if (state === "failed") {
    for (const warning of await stayingRecords(target, server)) progress(warning);
    await callOk(target, ({ admin }) => admin.hubs[":id"].$delete({ param: { id: name }, header: {} }));
    return;
  }
  step(`${name} hands over its work`);
  await drained(accessOf(target), name, { withinMs: HAND_OVER_MS });
  await leftDns(target, server);
  const departure = await departed(accessOf(target), name, { withinMs: HAND_OVER_MS, keepsQuorum: true });
  endSteps();
  if (departure.state !== "left")
    throw new CommandError(`${name} has yet to finish ${unfinishedText(departure)}. Run this command again`);
}

/** The records of a drained hub are removed, and resolvers then keep them for their TTL. */
async function leftDns(target: Target, { name }: Server): Promise<void> {
  for (const until = performance.now() + LEAVES_DNS_WITHIN_MS; ; await sleep(POLL_MS)) {
    const { hosts } = await callOk(target, ({ api }) => api["dns-records"].$get({ query: {} }));
    const own = hosts.flatMap(({ addresses }) => addresses.filter(({ hub_id }) => hub_id === name));
    if (own.every(({ clear_in_ms }) => clear_in_ms === 0)) return;
    const named = own.find(({ clear_in_ms }) => clear_in_ms === null);
    if (named && performance.now() > until)
      throw new CommandError(
        `${name} is drained, but DNS still names it${named.stays ? ` (${named.stays})` : ""}. Read mpreg dns, and run this command again`,
      );
    step(named ? `${name} leaves DNS` : `resolvers keep the address of ${name} until its TTL ends`);
  }
}

/** A hub that has only left would return when its machine reboots. */
export async function exclude(target: Target, server: Server): Promise<void> {
  if (await stateOf(target, server)) await decide(target, server, { state: "removed", force: true });
}

/** The old machine may return at any time. It then asks the others for orders, and finds this one. */
export async function announceReplacement({ address, key }: Server, others: readonly Server[]): Promise<void> {
  const kept = await keptFor(key, REPLACED);
  const sent = await Promise.allSettled(others.map((other) => sendOrder({ ...other, port: PORTS.mesh }, null, kept)));
  if (others.length > 0 && sent.every(({ status }) => status === "rejected"))
    progress(
      `warning: no server answers at port ${PORTS.mesh}. If the old machine at ${address} can return, run mpreg rotate-key after the join`,
    );
}

export async function admit(target: Target, server: Server): Promise<void> {
  if ((await decidedStates(target)).has(server.name)) await decide(target, server, { state: "active" });
}

function decide(target: Target, server: Server, value: object): Promise<unknown> {
  return passBallot(target, { key: `${PREFIX}${server.name}`, value }, server.name, DEFAULT_STATE_DIR);
}
