/** One page of clusters, each with its place, address, state and actions. */
import { useSignal } from "@preact/signals";
import type { VNode } from "preact";
import { sickText } from "../../../../hub-core/services/passive-health/text.ts";
import type { Traffic } from "../../../../hub-core/services/traffic/answers.ts";
import { linkTo, place, queryParam } from "../../address.ts";
import type { Cluster } from "../../api.ts";
import { servingState } from "../../figures.ts";
import { Badge } from "../../parts/badge.tsx";
import { type ClusterAction, ClusterButtons, Confirmation } from "../../parts/cluster-actions.tsx";
import { Panel } from "../../parts/panel.tsx";
import { type Column, Table } from "../../parts/table.tsx";
import { listed } from "../../parts/wording.ts";
import { mayWrite } from "../../session.ts";
import { type Found, PAGE_SIZE } from "./listing.ts";

const MOST_ADDRESSES = 2;

interface ClustersProps {
  readonly page: Found["page"];
  /** The only service whose health counts. */
  readonly service: string | null;
  readonly recent: Traffic | null;
  readonly hasNamespaces: boolean;
  readonly onChange: () => void;
}

export function Clusters({ page, service, recent, hasNamespaces, onChange }: ClustersProps): VNode {
  // The dialog is outside the table, because its row may leave the page while it is open.
  const chosen = useSignal<{ readonly kind: ClusterAction; readonly cluster: Cluster } | null>(null);
  const clusters = page.clusters as readonly Cluster[];
  const cursor = queryParam("after");
  const next = page.next_cursor;
  const pageAfter = (after: string | null): string =>
    linkTo("services", { ...Object.fromEntries(place.value.query), after });
  const buttons = (cluster: Cluster): VNode => (
    <ClusterButtons
      cluster={cluster}
      isInList
      choose={(kind) => {
        chosen.value = { kind, cluster };
      }}
    />
  );
  const columns: Column<Cluster>[] = [
    { title: "Cluster", cell: ({ cluster_id: id }) => <a href={linkTo("cluster", { id })}>{id}</a> },
    { title: "State", cell: (one) => <State of={one} state={servingState(one, recent, service ?? undefined)} /> },
    {
      title: "Services",
      cell: ({ services, namespace }) => (
        <>
          {listed(services.map(({ name, version }) => (version ? `${name}@${version}` : name)))}{" "}
          {hasNamespaces && <span class="namespace">{namespace}</span>}
        </>
      ),
    },
    { title: "Place", cell: (cluster) => <Place of={cluster} /> },
    { title: "Address", cell: (cluster) => <Addresses of={cluster} /> },
    ...(mayWrite() ? [{ title: "Actions", cell: buttons }] : []),
  ];
  return (
    <>
      {(clusters.length > 0 || cursor) && (
        <div class="cluster-list">
          <Panel title="Clusters">
            <Table caption="Clusters" rows={clusters} keyOf={({ cluster_id }) => cluster_id} columns={columns} />
            {(cursor || next) && (
              <p class="row">
                {cursor && <a href={pageAfter(null)}>First {PAGE_SIZE}</a>}
                {next && <a href={pageAfter(next)}>Next {PAGE_SIZE}</a>}
              </p>
            )}
          </Panel>
        </div>
      )}
      {chosen.value && (
        <Confirmation
          {...chosen.value}
          onClose={() => {
            chosen.value = null;
            onChange();
          }}
        />
      )}
    </>
  );
}

function State({ of: cluster, state }: { of: Cluster; state: string }): VNode {
  const reason = reasonFor(state, cluster);
  return (
    <>
      <Badge state={state} />
      {reason && <small>{reason}</small>}
    </>
  );
}

function reasonFor(state: string, cluster: Cluster): string | undefined {
  if (state === "failing") return "answers visitors with 5xx or broken bodies";
  if (state === "unverified") return "no hub confirms its state";
  const [sick] = cluster.sick_endpoints ?? [];
  if (sick && state !== cluster.state) return `${sickText(sick)}: ${sick.reason}`;
  if (state !== "passing") return cluster.reason;
  const [failing] = cluster.failing_endpoints ?? [];
  if (failing) return `${failing.url} gets no clients: ${failing.reason}`;
  return cluster.health_check || cluster.ttl_ms !== null ? undefined : "it has no check";
}

function Place({ of: { region, coordinates } }: { of: Cluster }): VNode {
  const { latitude, longitude } = coordinates;
  return (
    <>
      {region}{" "}
      <small class="position">
        {Math.abs(latitude).toFixed(1)}° {latitude < 0 ? "S" : "N"}, {Math.abs(longitude).toFixed(1)}°{" "}
        {longitude < 0 ? "W" : "E"}
      </small>
    </>
  );
}

function Addresses({ of: { endpoints } }: { of: Cluster }): VNode {
  return (
    <>
      {endpoints.slice(0, MOST_ADDRESSES).map(({ url }) => (
        <p key={url}>{url}</p>
      ))}
      {endpoints.length > MOST_ADDRESSES && <small>and {endpoints.length - MOST_ADDRESSES} more</small>}
    </>
  );
}
