/** One service: its clusters, its traffic over time and its incidents. */

import { activeText } from "../../../../hub-core/services/active/text.ts";
import type { Traffic } from "../../../../hub-core/services/traffic/answers.ts";
import { linkTo, queryParam } from "../../address.ts";
import { answer, api, type Cluster } from "../../api.ts";
import { amount, servingState, uptime } from "../../figures.ts";
import { useLive } from "../../live.ts";
import { Badge } from "../../parts/badge.tsx";
import { Canaries } from "../../parts/canaries.tsx";
import { Incidents } from "../../parts/incidents.tsx";
import { Notice } from "../../parts/notice.tsx";
import { Panel } from "../../parts/panel.tsx";
import { Requests } from "../../parts/requests.tsx";
import { type Column, Table } from "../../parts/table.tsx";
import { figureColumns, Incomplete } from "../../parts/traffic.tsx";
import { Period, TrafficHistory, usePeriodTraffic } from "../../parts/traffic-history.tsx";
import { Waiting } from "../../parts/waiting.tsx";
import { listed } from "../../parts/wording.ts";
import { useDeclared } from "../../services.ts";
import { useRecentTraffic } from "../../traffic.ts";

export default function ServiceView() {
  const service = queryParam("name") ?? "";
  const namespace = queryParam("namespace");
  const of = { service, ...(namespace !== null && { namespace }) };
  const cursor = queryParam("after");
  const clusters = useLive(`clusters ${service} ${namespace} ${cursor}`, () =>
    answer(api.clusters.$get({ query: { ...of, limit: "100", ...(cursor && { cursor }) } })),
  );
  const traffic = usePeriodTraffic({ ...of, clusters: "totals", ...(cursor && { clusters_after: cursor }) });
  const recent = useRecentTraffic().data;
  const declared = useDeclared().data;
  const active = declared?.services.find(
    (one) => one.name === service && one.namespace === (namespace ?? "default"),
  )?.active;
  const hosts = (declared?.sites ?? [])
    .filter((site) => site.namespace === namespace && [site, ...site.paths].some((to) => to.service === service))
    .flatMap((site) => site.hosts);
  if (!clusters.data) return clusters.problem ? <Notice problem={clusters.problem} /> : <Waiting />;
  const { clusters: rows, next_cursor: next } = clusters.data;
  const pageAfter = (after: string | null): string =>
    linkTo("service", { name: service, namespace, since: queryParam("since"), after });
  return (
    <>
      <Notice problem={clusters.problem ?? traffic.problem} />
      <div class="row spread">
        <p>
          {hosts.length > 0 && `Serves ${listed(hosts)}. `}
          {active && `${activeText(active)} `}
          <a href={linkTo("routes", { service, namespace })}>Where do its clients go?</a>
        </p>
        <Period />
      </div>
      <Incomplete traffic={traffic.data} />
      <Canaries of={of} />
      <Panel title="Clusters" aside={<span>Figures of the chosen period</span>}>
        {rows.length === 0 ? (
          <p class="failing">No {cursor && "further "}cluster offers this service.</p>
        ) : (
          <Table
            caption="Clusters"
            most={25}
            rows={rows}
            keyOf={({ cluster_id }) => cluster_id}
            columns={columns(service, traffic.data, recent)}
          />
        )}
        {(cursor || next) && (
          <p class="row">
            {cursor && <a href={pageAfter(null)}>First clusters</a>}
            {next && <a href={pageAfter(next)}>Next clusters</a>}
          </p>
        )}
      </Panel>
      {traffic.data && <TrafficHistory traffic={traffic.data} />}
      <Requests of={of} />
      <Incidents title="Incidents of the last 90 days" query={{ ...of, since: "90d" }} most={5} />
    </>
  );
}

function columns(service: string, traffic: Traffic | null, recent: Traffic | null): Column<Cluster>[] {
  const counted = ({ cluster_id }: Cluster, within: Traffic | null) =>
    within?.clusters.find((one) => one.cluster_id === cluster_id);
  const since = queryParam("since");
  return [
    { title: "Cluster", cell: ({ cluster_id: id }) => <a href={linkTo("cluster", { id, since })}>{id}</a> },
    { title: "State", cell: (cluster) => <Badge state={servingState(cluster, recent, service)} /> },
    ...figureColumns<Cluster>(traffic, counted),
    {
      title: "Failovers",
      isNumber: true,
      cell: (one) => (traffic ? amount(counted(one, traffic)?.failovers ?? 0) : "–"),
    },
    { title: "Uptime", isNumber: true, cell: (cluster) => uptime(counted(cluster, traffic)?.uptime?.ratio) },
    { title: "Region", cell: ({ region }) => region },
    { title: "Version", cell: ({ services }) => services.find(({ name }) => name === service)?.version ?? "–" },
  ];
}
