/** `mpreg leases`: leases, and the keys that are deleted when they end. */

import type { Command } from "commander";
import type { Lease } from "../../../../client/answers.ts";
import type { EdgeApi } from "../../../../client/typed.ts";
import type { Problem } from "../../../../hub-core/base/problem.ts";
import { allPages, callOk, type InputOf, nullOn, segment, type Target } from "../../../base/api.ts";
import { CommandError, EXIT, usageError } from "../../../base/errors.ts";
import { type Consent, guard } from "../../guard.ts";
import { print } from "../../output.ts";
import { durationMs, spoken } from "../../parse-time.ts";
import { firstOf, properties, table } from "../../table.ts";
import { resolveTarget, type TargetOptions, withTarget } from "../../target.ts";
import { scopeOf } from "../values.ts";
import { LOCK_IS_LOST } from "./key-guards.ts";
import { readScopes, regionalScopes, scopeOption, unavailableLine } from "./scopes.ts";

interface LeaseOptions extends TargetOptions, Consent {
  readonly scope?: string;
}

type Input = InputOf<EdgeApi["api"]["leases"][":id"]["$put"]>;

const MOST_NAMED = 20;

export function leasesCommand(leases: Command): Command {
  const verb = (name: string, description: string): Command =>
    withTarget(leases.command(name).description(description))
      .argument("<lease>", "id of the lease")
      .addOption(scopeOption("the scope that has the lease"));
  withTarget(leases.command("list", { isDefault: true }).description("List the leases and their keys."))
    .addOption(scopeOption("all scopes"))
    .action(list);
  verb("show", "Show one lease and its keys.").action(show);
  withTarget(leases.command("grant").description("Create a lease and print its id."))
    .argument("<ttl>", "how long it lasts without a renewal, from 1s to 24h")
    .addOption(scopeOption("global"))
    .action(grant);
  verb("renew", "Extend a lease by its whole TTL from now.").action(renew);
  verb("revoke", "End a lease and delete its keys, which frees a lock.").action(revoke);
  return leases;
}

async function list(options: LeaseOptions): Promise<void> {
  const target = await resolveTarget(options, "viewer");
  const { answers, unavailable } = await readScopes(await scopesOf(target, options), (scope) =>
    allPages((page) => callOk(target, ({ api }) => api.leases.$get({ query: { scope, ...page } }))),
  );
  if (answers.length === 0) throw new CommandError(unavailable.map(unavailableLine).join("\n"));
  const leases = answers.flat().flatMap((page) => page.leases);
  print(options.json, { leases, unavailable }, () =>
    [leaseTable(leases), ...unavailable.map(unavailableLine)].join("\n"),
  );
}

async function show(id: string, options: LeaseOptions): Promise<void> {
  const { lease } = await find(await resolveTarget(options, "viewer"), id, options);
  print(options.json, lease, () =>
    properties({
      lease: lease.lease_id,
      scope: lease.group,
      ttl: spoken(lease.ttl_ms),
      granted: lease.granted_at,
      expires: lease.expires_at,
      keys: keysOf(lease),
    }),
  );
}

async function grant(ttl: string, options: LeaseOptions): Promise<void> {
  const ttl_ms = durationMs(ttl, "the TTL", { leastMs: 1_000, mostMs: 86_400_000 });
  const target = await resolveTarget(options, "operator");
  const scope = await scopeOf(target, options.scope);
  const lease = await callOk(target, ({ api }) => api.leases.$post({ header: {}, json: { ttl_ms, scope } }));
  print(options.json, lease, () => lease.lease_id);
}

async function renew(id: string, options: LeaseOptions): Promise<void> {
  const target = await resolveTarget(options, "operator");
  const { input } = await find(target, id, options);
  const lease = await callOk(target, ({ api }) => api.leases[":id"].$put(input));
  print(options.json, lease, () => `${lease.lease_id} expires at ${lease.expires_at}`);
}

async function revoke(id: string, options: LeaseOptions): Promise<void> {
  const target = await resolveTarget(options, "operator");
  const { lease, input } = await find(target, id, options);
  const keys = firstOf(lease.keys, MOST_NAMED, "").join(", ");
  await guard(keys ? [`${keys} would be deleted with the lease. ${LOCK_IS_LOST}`] : [], options);
  await callOk(target, ({ api }) => api.leases[":id"].$delete(input));
  print(
    options.json,
    { ...lease, revoked: true },
    () => `${lease.lease_id} is revoked\ndeleted keys: ${keysOf(lease)}`,
  );
}

async function scopesOf(target: Target, options: LeaseOptions): Promise<string[]> {
  const scope = await scopeOf(target, options.scope);
  return scope === undefined ? ["global", ...(await regionalScopes(target))] : [scope];
}

/** Searches the scopes for a lease, because its id does not reveal its scope. */
async function find(target: Target, typed: string, options: LeaseOptions): Promise<{ lease: Lease; input: Input }> {
  const id = typed.trim();
  if (!/^\w/.test(id)) throw usageError(`expected the id of a lease, not "${typed}"`);
  const { answers, unavailable } = await readScopes(await scopesOf(target, options), async (scope) => {
    const input = { param: { id: segment(id) }, query: { scope }, header: {} };
    const lease = await nullOn(
      "lease_unknown",
      callOk(target, ({ api }) => api.leases[":id"].$get(input)),
    );
    return lease ? [{ lease, input }] : [];
  });
  const [found, other] = answers.flat();
  if (other) throw usageError(`several scopes have a lease ${id}: choose one with --scope`);
  if (found) return found;
  if (unavailable.length > 0)
    throw new CommandError([`the lease ${id} was not found`, ...unavailable.map(unavailableLine)].join("\n  "));
  const detail = `no lease ${id}: it has expired, was revoked, or never existed`;
  throw new CommandError(detail, EXIT.failed, { status: 404, code: "lease_unknown", detail } satisfies Problem);
}

function keysOf({ keys }: Lease): string {
  return keys.join(", ") || "none";
}

function leaseTable(leases: readonly Lease[]): string {
  if (leases.length === 0) return "no leases";
  return table(
    [
      { title: "lease", value: (lease) => lease.lease_id },
      { title: "scope", value: (lease) => lease.group },
      { title: "ttl", value: (lease) => spoken(lease.ttl_ms), align: "right" },
      { title: "expires", value: (lease) => lease.expires_at, spare: 1 },
      { title: "keys", value: keysOf },
    ],
    leases,
  );
}
