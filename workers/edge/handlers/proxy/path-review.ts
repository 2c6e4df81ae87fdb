/** Probes the paths to the best clusters, and reports the measurements. */
import { isTunnel } from "../../../../hub-core/base/network/endpoint-address.ts";
import type { DurationMs } from "../../../../hub-core/base/types.ts";
import { onItsSide } from "../../../../hub-core/catalog/routing/index.ts";
import { PROBE_TIMEOUT_MS, type Prober, RANKED } from "../../../../lib/paths/path-meter.ts";
import { endpointOf } from "../../../../lib/proxy/endpoint.ts";
import { within } from "../../../../lib/waits.ts";
import type { Learner, Proxied } from "./path-learning.ts";

export async function reviewPaths(env: Learner, destinations: Proxied["destinations"]): Promise<void> {
  const { question, decision } = destinations;
  const { paths, deployment, privateNetworks, telemetry } = env;
  const { meter } = paths;
  const { held } = env.sync;
  const plain = { ...question, own: undefined, limit: RANKED, maxAgeMs: null };
  const reply = held?.router.route(onItsSide(plain, held.splits), Date.now());
  const byMap = reply?.ok ? [reply.value.chosen, ...reply.value.alternatives] : [];
  const prober: Prober = {
    // A handshake through a tunnel or a private network's binding ends before the cluster.
    mayProbe: (url) =>
      deployment.federation.settings.proxy.probes &&
      destinations.mayUse(url) &&
      !isTunnel(url) &&
      !privateNetworks.of(url),
    async handshake(url) {
      const tookMs = await handshake(url, env.clusters).catch(() => null);
      telemetry.metrics.count("routing_soundings_total", 1, { outcome: tookMs === null ? "refused" : "answered" });
      // A Worker's clock stops at each timer, so only the scatter of its handshakes shows a lag.
      return tookMs === null ? null : { tookMs, lagMs: 0 };
    },
  };
  await meter.review(paths.nameOf(question), [[decision.chosen, ...decision.alternatives], byMap], prober);
  // A guess of the data centre must not change the routes of other isolates.
  if (!paths.isLocated) return;
  const expected = byMap.flatMap(({ cluster_id, expected_latency_ms }) => {
    const coordinates = held?.mirror.cluster(cluster_id)?.record.coordinates;
    return coordinates ? { cluster_id, expected_latency_ms, coordinates } : [];
  });
  // The meter may still be at a guess that has been corrected during the probes.
  const at = meter.at;
  const measured = meter.isAt(paths.at) && meter.takeReport(expected);
  if (at && measured) env.reporter.pathsMeasured({ voter: paths.voter, at, paths: measured });
}

async function handshake(url: string, clusters: Fetcher | null): Promise<DurationMs | null> {
  const network = clusters ?? (await import("cloudflare:sockets"));
  const startedAt = Date.now();
  const socket = network.connect(endpointOf(url).authority);
  // `closed` rejects together with `opened`.
  socket.closed.catch(() => undefined);
  try {
    // The runtime's clock counts whole milliseconds.
    return (await within(PROBE_TIMEOUT_MS, socket.opened)) && Math.max(1, Date.now() - startedAt);
  } finally {
    socket.close().catch(() => undefined);
  }
}
