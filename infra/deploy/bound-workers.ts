/** Finds the Workers of an account that a removal or a deployment would cut off from their region. */
import { type Federation, scriptOf } from "../../hub-core/base/config/index.ts";
import { messageOf } from "../base/errors.ts";
import type { Role } from "../base/runtime/tokens.ts";
import { type Account, bindingsOf } from "./account.ts";
import { ABSENT, LOOK_UP, unless } from "./cloudflare-api.ts";
import { scriptsOf } from "./removal.ts";

export interface BoundWorker {
  /** Null for a Pages project, because Cloudflare does not name it. */
  readonly worker: string | null;
  /** The script to which it has a service binding. */
  readonly script: string;
}

/** The answer that `wrangler delete` reads for the same purpose. */
interface References {
  readonly services?: {
    readonly incoming?: readonly { readonly service: string }[];
    readonly pages_function?: boolean;
  };
}

const ROLES: readonly unknown[] = ["viewer", "operator", "admin"];
const ROLE_KEY = "security.authorization.highest_binding_role";

/** Leaves out the federation's own scripts. `unknown` has a loss if a look-up has failed. */
export async function boundWorkers(
  { api, path }: Account,
  { name, regions }: Pick<Federation, "name" | "regions">,
  scripts: readonly string[],
): Promise<{ readonly bound: BoundWorker[]; readonly unknown: string[] }> {
  const own = new Set([...scripts, ...scriptsOf({ name, regions })]);
  const boundTo = async (script: string): Promise<BoundWorker[]> => {
    const asked = api.call<References>("GET", `${path}/workers/scripts/${script}/references`, undefined, LOOK_UP);
    const { incoming = [], pages_function: hasPages } = (await unless(ABSENT, asked))?.services ?? {};
    const workers = new Set(incoming.map(({ service }) => service).filter((service) => !own.has(service)));
    return [...workers, ...(hasPages ? [null] : [])].map((worker) => ({ worker, script }));
  };
  const found = await Promise.allSettled(scripts.map(boundTo));
  const failure = found.find((each) => each.status === "rejected");
  return {
    bound: found.flatMap((each) => (each.status === "fulfilled" ? each.value : [])),
    unknown: failure ? [`not all Workers that are bound to ${name} could be listed. ${messageOf(failure.reason)}`] : [],
  };
}

export function boundText({ worker, script }: BoundWorker): string {
  return `${worker === null ? "a Pages project" : `the Worker ${worker}`} is bound to ${script}`;
}

/** The losses of bound Workers if `next` is deployed to `regions`. `previous` is null if this folder has no record. */
export async function bindingLosses(
  account: Account,
  { previous, next, regions }: { previous: Federation | null; next: Federation; regions: readonly string[] },
): Promise<string[]> {
  const dropped = (previous?.regions ?? []).filter(({ id }) => !next.regions.some((region) => region.id === id));
  const before = previous && loweredRole(previous, next);
  const after = next.settings.security.highestBindingRole;
  const mayBeLowered = previous === null ? after !== "admin" : before !== null;
  const left = dropped.map(({ id }) => scriptOf(id));
  const { bound, unknown } = await boundWorkers(account, next, [
    ...left,
    ...(mayBeLowered ? regions.map(scriptOf) : []),
  ]);
  const lossOf = async (each: BoundWorker): Promise<string[]> => {
    if (left.includes(each.script)) return [`${boundText(each)}, whose region is no longer in the federation file`];
    const bindings = each.worker && (await bindingsOf(account, each.worker, LOOK_UP).catch(() => null));
    const roles = bindings
      ? bindings.filter((one) => one.service === each.script && one.entrypoint === "Api").map((one) => one.props?.role)
      : [undefined];
    const setting = after ? `${ROLE_KEY} is ${after}` : `the federation file has no ${ROLE_KEY}`;
    if (roles.some((role) => isAbove(role ?? "viewer", after)))
      return [`${boundText(each)}, which would refuse all its calls, because ${setting}`];
    // Cloudflare may leave out a binding's props.
    return previous !== null && roles.includes(undefined)
      ? [`${boundText(each)}, which would refuse its calls if it has the role ${before}, because ${setting}`]
      : [];
  };
  return [...(await Promise.all(bound.map(lossOf))).flat(), ...unknown];
}

/** The highest role of a binding before, if the next file no longer allows it. */
export function loweredRole(previous: Federation, next: Federation): Role | null {
  const before = previous.settings.security.highestBindingRole ?? null;
  return isAbove(before, next.settings.security.highestBindingRole) ? before : null;
}

function isAbove(role: Role | null | undefined, highest: Role | null | undefined): boolean {
  return ROLES.indexOf(role) > ROLES.indexOf(highest);
}
