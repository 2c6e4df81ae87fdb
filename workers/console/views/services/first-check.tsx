/** Says where a new cluster is, and what its hub's checks have found since the registration. */
import type { VNode } from "preact";
import { answer, type Cluster, hubApi } from "../../api.ts";
import { useLive } from "../../live.ts";
import { Badge } from "../../parts/badge.tsx";
import { Notice } from "../../parts/notice.tsx";
import { clusterWith } from "./registration.ts";

export interface Added {
  readonly id: string;
  readonly hub: string;
  /** The `performance.now()` at which the registration was sent. Older results concern a cluster that it replaced. */
  readonly sentAt: number;
  readonly hasPlace: boolean;
}

/** Null stands for a check that has passed, and undefined for one that has no result yet. */
type Failure = string | null | undefined;

export function FirstCheck(added: Added): VNode {
  const key = `${added.id} ${added.sentAt}`;
  const { data: cluster, problem } = useLive(`added ${key}`, () => clusterWith(added.id), 2_000);
  const check = useLive(`first check ${key}`, async () => ({ failure: await lastCheck(added) }), 1_000);
  return (
    <div role="status" class="first-check">
      <Notice problem={problem ?? check.problem} />
      {cluster && (
        <>
          <p>
            It is in the namespace {cluster.namespace} and the region {cluster.region}
            {!added.hasPlace && ", at the place of its hub"}.
          </p>
          <Result of={cluster} failure={check.data?.failure} />
        </>
      )}
    </div>
  );
}

/** Asks the hub that checks, because a cluster starts as passing and stays so until a second check fails. */
async function lastCheck({ id, hub, sentAt }: Added): Promise<Failure> {
  const { views } = await answer(hubApi(hub).api.traffic.use.$get({ query: { cluster: id, hubs: "own" } }));
  const readiness = views.find((view) => view.readiness)?.readiness;
  const isNew = ({ age_ms }: { readonly age_ms: number }): boolean => age_ms <= performance.now() - sentAt;
  if (readiness?.failed_check) return isNew(readiness.failed_check) ? readiness.failed_check.reason : undefined;
  return readiness?.fault === null && isNew(readiness) ? null : undefined;
}

function Result({ of: { health_check: check, draining }, failure }: { of: Cluster; failure: Failure }): VNode {
  if (!check) return <p class="failing">It has no check, so nobody will notice its failure.</p>;
  if (failure === undefined) return <p class="dim">Waiting for the check of {check.url} …</p>;
  if (failure === null)
    return (
      <p>
        <Badge state="passing" /> The check of {check.url} has passed.{" "}
        {draining && "The cluster is still drained, so undrain it."}
      </p>
    );
  return (
    <>
      <p>
        <Badge state="failed" /> The check of {check.url} has failed: {failure}
      </p>
      <p>If the address or the path is wrong, add the cluster again with the same id.</p>
    </>
  );
}
