/** Shows where the clients of unavailable clusters go now, by requesting a route from each cluster's position. */
import { linkTo } from "../../address.ts";
import { answer, api, Refused } from "../../api.ts";
import { useLive } from "../../live.ts";
import { Badge } from "../../parts/badge.tsx";
import { Panel } from "../../parts/panel.tsx";
import type { Flow } from "../../parts/planet/flows.tsx";
import { placeOf } from "../../parts/planet/projection.ts";
import type { Planet, PlanetNode } from "../../planet.ts";

export interface Detour {
  readonly cluster: PlanetNode;
  readonly service: string;
  /** The replacement cluster, or null if there is none. */
  readonly to: string | null;
  readonly latencyMs: number | null;
  readonly flow: Flow;
}

const MOST = 6;

export function useDetours({ nodes }: Planet): readonly Detour[] {
  // Request one route per service and region, because nearby clusters get the same replacement.
  const closed = nodes.filter(
    ({ kind, state }) => kind === "cluster" && (state === "critical" || state === "draining"),
  );
  const asked = new Map(
    closed.flatMap((cluster) =>
      (cluster.services ?? []).map(
        (service) => [`${cluster.region} ${cluster.namespace} ${service}`, { cluster, service }] as const,
      ),
    ),
  );
  const questions = [...asked.values()].slice(0, MOST);
  const key = questions.map(({ cluster, service }) => `${cluster.id} ${service}`).join();
  const { data } = useLive(`detours ${key}`, () => Promise.all(questions.map(ask)), 5_000);
  return data?.flat() ?? [];
}

async function ask({ cluster, service }: { cluster: PlanetNode; service: string }): Promise<Detour[]> {
  const { latitude, longitude } = cluster.position;
  const query = {
    service,
    lat: String(latitude),
    lon: String(longitude),
    limit: "1",
    ...(cluster.namespace && { namespace: cluster.namespace }),
  };
  const from = placeOf(cluster);
  const key = `${cluster.id} ${service}`;
  try {
    const { chosen } = await answer(api.route.$get({ query }));
    // The cluster has recovered in the meantime.
    if (chosen.cluster_id === cluster.id) return [];
    const flow = { key, from, to: chosen.cluster_id, weight: 0.3 };
    return [{ cluster, service, to: chosen.cluster_id, latencyMs: chosen.expected_latency_ms, flow }];
  } catch (error) {
    if (!(error instanceof Refused) || error.problem.code !== "no_eligible_cluster") throw error;
    return [{ cluster, service, to: null, latencyMs: null, flow: { key, from, to: cluster.id, weight: 0 } }];
  }
}

export function Detours({ detours }: { detours: readonly Detour[] }) {
  if (detours.length === 0) return null;
  return (
    <Panel title="Rerouted clients" aside={detours.length === MOST && <span>first {MOST}</span>}>
      <ul class="detours">
        {detours.map(({ cluster, service, to, latencyMs }) => (
          <li key={`${cluster.id} ${service}`}>
            <a
              href={linkTo("routes", {
                service,
                namespace: cluster.namespace === "default" ? null : (cluster.namespace ?? null),
                lat: String(cluster.position.latitude),
                lon: String(cluster.position.longitude),
              })}
            >
              {service} near {cluster.id}
            </a>
            {to === null ? (
              <p>
                <Badge state="no cluster available" tone="bad" />
              </p>
            ) : (
              <p class="dim">{`now ${to}, ${Math.round(latencyMs ?? 0)} ms away`}</p>
            )}
          </li>
        ))}
      </ul>
    </Panel>
  );
}
