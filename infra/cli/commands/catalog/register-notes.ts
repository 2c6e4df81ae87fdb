/** Reports the mistakes that `mpreg register` can see only after the hub has accepted a cluster. */
import type { Cluster } from "../../../../client/answers.ts";
import { isLoopback } from "../../../../hub-core/base/network/public-host.ts";
import { DEFAULT_NAMESPACE, type DurationMs } from "../../../../hub-core/base/types.ts";
import { sleep } from "../../../../lib/waits.ts";
import type { Target } from "../../../base/api.ts";
import { quoted } from "../../../base/quoted.ts";
import { progress } from "../../output.ts";
import { visibleLine } from "../../visible.ts";
import { lookUp, similarService } from "../look-up.ts";
import { readinessOf } from "./last-copy.ts";
import { hostOf, type Registration, registeredAs } from "./register-guard.ts";

const FIRST_CHECK_WITHIN_MS: DurationMs = 4_000;
const POLL_MS: DurationMs = 100;

/** Null stands for a check that has passed, and undefined for one that has no result yet. */
type Failure = string | null | undefined;

export async function explainMissingPlace(target: Target, { cluster_id: id }: Registration): Promise<void> {
  const cluster = await registeredAs(target, id).catch(() => undefined);
  const where = cluster ? `its hub ${cluster.hub_id} in ${cluster.region}` : "its hub";
  progress(`note: ${id} has no place, so it counts as next to ${where}. If it runs elsewhere, add --place CITY`);
}

/** A registration on its way. Results from before `at`, which is a `performance.now()`, concern its predecessor. */
interface Sending {
  readonly sent: Registration;
  readonly at: number;
  readonly before: Cluster | undefined;
}

export async function reportFirstCheck(target: Target, hub: string, sending: Sending): Promise<void> {
  const { sent, before } = sending;
  const { cluster_id: id } = sent;
  const until = performance.now() + FIRST_CHECK_WITHIN_MS;
  let failure = await lastCheck(target, hub, sending);
  for (let pauseMs = POLL_MS; failure === undefined && performance.now() < until; pauseMs += POLL_MS) {
    await sleep(pauseMs);
    failure = await lastCheck(target, hub, sending);
  }
  const open = before?.check_failing ? `${id} has not recovered yet` : `no check of ${id} has failed yet`;
  if (failure === undefined) progress(`note: ${open}. Look again with mpreg clusters check ${id}`);
  else if (failure !== null)
    progress(
      `${before?.state === "draining" ? "note" : "warning"}: ${id} fails its first check: ${visibleLine(failure)}\n${adviceFor(target, sent)}`,
    );
}

async function lastCheck(target: Target, hub: string, { sent, at, before }: Sending): Promise<Failure> {
  const isNew = ({ age_ms }: { readonly age_ms: DurationMs }): boolean => age_ms <= performance.now() - at;
  const readiness = await readinessOf(target, hub, sent.cluster_id).catch(() => undefined);
  if (readiness?.failed_check) return isNew(readiness.failed_check) ? readiness.failed_check.reason : undefined;
  if (readiness?.fault === null) return isNew(readiness) ? null : undefined;
  // A hub that is asked with an agent's token shows a failure only once the cluster is critical.
  const cluster = await registeredAs(target, sent.cluster_id).catch(() => undefined);
  if (!cluster?.check_failing) return before?.check_failing && cluster ? null : undefined;
  // A corrected cluster keeps its predecessor's reason until it has passed several checks.
  return isNew(cluster) && cluster.reason !== before?.reason ? cluster.reason : undefined;
}

function adviceFor(target: Target, { endpoints, health_check: check }: Registration): string {
  const checked = URL.parse(check?.url ?? "");
  const endpoint = URL.parse(endpoints[0]?.url ?? "");
  if (checked && isLoopback(checked.hostname) && new URL(target.url).hostname.endsWith(".workers.dev"))
    return "  Hubs on Cloudflare cannot reach this machine. Remove this cluster, or give a public address. For the federation of wrangler dev, add --url wrangler";
  const prefix = endpoint?.pathname.replace(/\/$/, "");
  if (!prefix || checked?.origin !== endpoint?.origin || !checked || checked.pathname.startsWith(prefix))
    return "  If the address or the path is wrong, register it again. If the application starts later, nothing is needed";
  const path = quoted(prefix + checked.pathname + checked.search);
  return `  The path of a check begins at the server's root. To check below the endpoint, register again with --check ${path}`;
}

/** Call before the registration. A service that is new beside a similar one is probably a mistake. */
export async function serviceNotes(target: Target, sent: Registration): Promise<string[]> {
  const { namespace = DEFAULT_NAMESPACE } = sent;
  const notes = sent.services.map(async ({ name: service }) => {
    const offering = (query: { readonly namespace?: string }) =>
      lookUp(target, ({ api }) => api.clusters.$get({ query: { ...query, service, limit: "20" } }));
    const own = await offering({ namespace });
    if (own?.clusters.length !== 0) return borrowedCheck(sent, own?.clusters ?? []);
    const other = (await offering({}))?.clusters[0];

    const isNew = `note: ${service} is a new service in the namespace ${namespace}`;
    if (other) return [`${isNew}. The one in ${other.namespace} needs --namespace ${other.namespace}`];
    const hint = await similarService(target, service);
    return hint ? [isNew + hint] : [];
  });
  return [...new Set((await Promise.all(notes)).flat())];
}

/** A command that is copied for a further cluster may still have the first one's check. */
function borrowedCheck(sent: Registration, others: readonly Cluster[]): string[] {
  const { cluster_id: id, health_check: check } = sent;
  const isChecked = ({ endpoints }: Cluster | Registration): boolean =>
    endpoints.some(({ url }) => check && hostOf(url) === hostOf(check.url));
  const other = isChecked(sent) ? undefined : others.find((each) => each.cluster_id !== id && isChecked(each));
  if (!other) return [];
  return [
    `warning: the check of ${id} asks the server of ${other.cluster_id}, so it passes while ${id} is down. Register it again with a path, such as --check /health`,
  ];
}
