/** Runs simulations at the edge on a copy of the catalog, so that they do not block a hub. Nothing here needs a quorum. */
import { largestCitiesOf } from "../../../../hub-core/base/config/index.ts";
import { answered, type Reply, refused } from "../../../../hub-core/base/problem.ts";
import { type Coordinates, type DurationMs, invariant, type RegionId } from "../../../../hub-core/base/types.ts";
import { Follower, type Mirror } from "../../../../hub-core/catalog/mirror/index.ts";
import { sharedCluster } from "../../../../hub-core/catalog/registry/index.ts";
import type { AnswerTo } from "../../../../hub-core/hub/index.ts";
import { isListed } from "../../../../hub-core/services/namespace-filter.ts";
import { countryOf } from "../../../../hub-core/services/traffic/figures.ts";
import {
  type Consequences,
  currentWindow,
  type HubUsage,
  type Present,
  policyOf,
  type Scope,
  type Supposition,
  visitorsOf,
  type WeakSpots,
  weakSpots,
  whatIf,
} from "../../../../hub-core/services/what-if/index.ts";
import { nextTurn } from "../../../../lib/waits.ts";
import { Turns } from "../../../base/turns.ts";
import { ask, type HubContext } from "../../hub-client/index.ts";
import { gatherParts } from "../traffic/gather.ts";

export interface Simulated extends Consequences {
  /** The regions whose counted requests are not included, because a hub did not answer. */
  readonly uncounted_regions: readonly RegionId[];
  readonly totals?:
    | Readonly<Record<"moves" | "moved_in_flight" | "loads" | "overloaded" | "warnings", number>>
    | undefined;
}

/** Each call brings 1,024 clusters, and a Worker may make 1,000 calls. */
const MOST_CALLS = 256;
/** A command waits for its preview, also when a region has just failed. */
const TRAFFIC_WITHIN_MS: DurationMs = 1_500;
const CITIES_PER_COUNTRY = 5;

/** Each simulation holds a copy of the catalog. */
const turns = new Turns(1);
const cities = new Map<string, readonly Coordinates[]>();

/** Without `streams`, the current traffic is assumed. */
export async function simulate(
  c: HubContext,
  supposition: Supposition,
  { streams, services }: Pick<Scope, "streams" | "services"> = {},
): Promise<Reply<Simulated>> {
  const { caller, deployment } = c.env;
  const service = services?.length === 1 ? services[0] : undefined;
  const isCounted = !streams && services?.length !== 0;
  const counts = isCounted
    ? await gatherParts(c, { ...currentWindow(Date.now()), service, clusters: "failing" }, TRAFFIC_WITHIN_MS)
    : null;
  const missing = counts && (counts.ok ? counts.value.missing : deployment.federation.hubs);
  const reply = await onCopy(c, (present, usages) => {
    const counted = visitorsOf(
      counts?.ok ? counts.value.all.series : [],
      usages,
      present.catalog,
      citiesOf,
      present.now,
    );
    return whatIf(present, supposition, { streams, counted, services, within: caller.namespaces });
  });
  if (!reply.ok) return reply;
  return answered({ ...reply.value, uncounted_regions: [...new Set(missing?.map(({ region }) => region))] });
}

/** Uses the usages that hubs gossip, so it asks no other region and agrees with the notifications. */
export function findWeakSpots(
  c: HubContext,
  only: { readonly namespace?: string | undefined; readonly service?: string | undefined },
): Promise<Reply<WeakSpots>> {
  const isAsked = ({ namespace, service }: { namespace: string; service: string }): boolean =>
    isListed(namespace, { ...only, within: c.env.caller.namespaces }) && service === (only.service ?? service);
  return onCopy(c, function* (present, usages) {
    return answered(yield* weakSpots(present, usages, isAsked));
  });
}

/** Runs the steps to completion, and yields to the event loop after each. */
function onCopy<T>(
  c: HubContext,
  stepsOf: (present: Present, usages: readonly HubUsage[]) => Generator<void, Reply<T>>,
): Promise<Reply<T>> {
  return turns.run(async () => {
    const reply = await copyOf(c);
    if (!reply.ok) return reply;
    const { catalog, splits = {}, usages = [], actives = [], visitors } = reply.value;
    const self = catalog.hub(catalog.hubId);
    invariant(self !== undefined, "a hub is in its own catalog");
    const steps = stepsOf({ catalog, self, policy: policyOf(splits, actives, visitors), now: Date.now() }, usages);
    for (;;) {
      await nextTurn();
      const step = steps.next();
      if (step.done) return step.value;
    }
  }, c.env.caller);
}

/** The isolate's own mirror would change during the simulation. */
async function copyOf(c: HubContext): Promise<Reply<AnswerTo<"mirror"> & { readonly catalog: Mirror }>> {
  const follower = new Follower(sharedCluster);
  for (let calls = 0; calls < MOST_CALLS; calls++) {
    const reply = await ask(c, { kind: "mirror", ...follower.request, forSimulation: true });
    if (!reply.ok) return reply;
    if (follower.hear(reply.value) && follower.mirror) return answered({ ...reply.value, catalog: follower.mirror });
  }
  const detail = `the catalog is too large, or changes too fast, to be copied for a simulation in ${MOST_CALLS} calls`;
  return refused(422, "question_too_large", detail);
}

function citiesOf(origin: string): readonly Coordinates[] {
  if (countryOf(origin) === null) return [];
  return cities.getOrInsertComputed(origin, () =>
    largestCitiesOf(origin, CITIES_PER_COUNTRY).map((city) => city.coordinates),
  );
}
