/** What the hubs must do when a server leaves or returns. */
import { requiredVotes } from "../../../hub-core/base/voting/required-votes.ts";
import { callOk, type Target } from "../../base/api.ts";
import { CommandError } from "../../base/errors.ts";
import { DEFAULT_STATE_DIR } from "../../local/federation-state.ts";
import { departed, drained, unfinishedText } from "../../rollout/hub-duties.ts";
import { apiUrlOf, type Server } from "../../servers/join-file.ts";
import { acceptsWrites, probe } from "../../servers/reach.ts";
import { passBallot } from "../ballot.ts";
import { endSteps, step } from "../output.ts";
import { accessOf } from "../target.ts";

const HAND_OVER_MS = 30_000;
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

/** Ends the server's part in DNS, and its vote. */
export async function retire(target: Target, server: Server): Promise<void> {
  const { name } = server;
  const state = await stateOf(target, server);
  if (state === undefined || state === "left") return;
  if (state === "failed") {
    await callOk(target, ({ admin }) => admin.hubs[":id"].$delete({ param: { id: name }, header: {} }));
    return;
  }
  step(`${name} hands over its work`);
  await drained(accessOf(target), name, { withinMs: HAND_OVER_MS });
  const departure = await departed(accessOf(target), name, { withinMs: HAND_OVER_MS, keepsQuorum: true });
  endSteps();
  if (departure.state !== "left")
    throw new CommandError(`${name} has yet to finish ${unfinishedText(departure)}. Run this command again`);
}

/** A hub that has only left would return when its machine reboots. */
export async function exclude(target: Target, server: Server): Promise<void> {
  if (await stateOf(target, server)) await decide(target, server, { state: "removed", force: true });
}

export async function admit(target: Target, server: Server): Promise<void> {
  const query = { prefix: keyOf(server) };
  const { keys } = await callOk(target, ({ api }) => api.state.$get({ query }));
  if (keys.some(({ key }) => key === keyOf(server))) await decide(target, server, { state: "active" });
}

function keyOf({ name }: Server): string {
  return `mpreg/regions/${name}`;
}

function decide(target: Target, server: Server, value: object): Promise<unknown> {
  return passBallot(target, { key: keyOf(server), value }, server.name, DEFAULT_STATE_DIR);
}
