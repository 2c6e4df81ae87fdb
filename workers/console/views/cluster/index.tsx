/** One cluster: its state and actions, its health check, and its history. */

import { sickState } from "../../../../hub-core/services/passive-health/text.ts";
import type { Traffic } from "../../../../hub-core/services/traffic/answers.ts";
import { linkTo, queryParam } from "../../address.ts";
import { answer, api, type Cluster } from "../../api.ts";
import { milliseconds, servingState, uptime } from "../../figures.ts";
import { useLive } from "../../live.ts";
import { SinceTime } from "../../parts/ago.tsx";
import { Badge } from "../../parts/badge.tsx";
import { ClusterActions } from "../../parts/cluster-actions.tsx";
import { Facts } from "../../parts/facts.tsx";
import { Incidents, lasted } from "../../parts/incidents.tsx";
import { Notice } from "../../parts/notice.tsx";
import { Panel } from "../../parts/panel.tsx";
import { Requests } from "../../parts/requests.tsx";
import { SickEndpoints } from "../../parts/sick-endpoints.tsx";
import { type Column, Table } from "../../parts/table.tsx";
import { Incomplete } from "../../parts/traffic.tsx";
import { Period, TrafficHistory, usePeriodTraffic } from "../../parts/traffic-history.tsx";
import { Waiting } from "../../parts/waiting.tsx";
import { clockTime } from "../../parts/wording.ts";
import { useRecentTraffic } from "../../traffic.ts";

export default function ClusterView() {
  const id = queryParam("id") ?? "";
  const { data, problem } = useLive(`cluster ${id}`, () => answer(api.clusters[":id"].$get({ param: { id } })), 2_000);
  const traffic = usePeriodTraffic({ cluster: id });
  if (!data && !problem) return <Waiting />;
  // The history of a removed cluster stays, because incidents link to it.
  return (
    <>
      <Notice problem={problem ?? traffic.problem} />
      {data && problem?.status !== 404 && (
        <div class="side-by-side">
          <State of={data} />
          <Check of={data} />
        </div>
      )}
      <div class="row spread">
        <h2>History</h2>
        <Period />
      </div>
      <Incomplete traffic={traffic.data} />
      {traffic.data && <TrafficHistory traffic={traffic.data} />}
      {traffic.data && <Uptime traffic={traffic.data} />}
      <Requests of={{ cluster: id }} />
      <Incidents title="Incidents of the last 90 days" query={{ cluster_id: id, since: "90d" }} most={5} />
    </>
  );
}

function State({ of: cluster }: { of: Cluster }) {
  const { cluster_id, namespace, region, hub_id, maintenance, sick_endpoints: sick } = cluster;
  const faults = [...(sick ?? []), ...(cluster.failing_endpoints ?? [])];
  const state = servingState(cluster, useRecentTraffic().data);
  const isFailing = state === "failing";
  // The record's reason and time describe its checks, which a sick endpoint passes.
  const isSick = state === sickState(sick);
  return (
    <Panel title="State">
      <Facts
        facts={{
          State: <Badge state={state} />,
          Reason: isFailing
            ? "It counts as healthy, but answers visitors with 5xx or broken bodies."
            : !isSick && cluster.reason,
          Visitors: sick && <SickEndpoints sick={sick} />,
          Since: !isFailing && !isSick && (
            <SinceTime since={{ at: Date.parse(cluster.state_since_at), isExact: true }} />
          ),
          Window:
            maintenance &&
            `${clockTime(Date.parse(maintenance.starts_at))} to ${clockTime(Date.parse(maintenance.ends_at))}`,
          Services: cluster.services.map(({ name, version }) => (
            <p key={name}>
              <a href={linkTo("service", { name, namespace })}>{name}</a> <span class="dim">{version}</span>
            </p>
          )),
          Endpoints: cluster.endpoints.map(({ url }) => {
            const fault = faults.find((one) => one.url === url);
            return (
              <p key={url}>
                {url} {fault && <Badge state="failed" />} <span class="dim">{fault?.reason}</span>
              </p>
            );
          }),
          Region: <a href={linkTo("map", { region, cluster: cluster_id })}>{region}</a>,
          Hub: <a href={linkTo("map", { hub: hub_id })}>{hub_id}</a>,
        }}
      />
      <div class="actions">
        <ClusterActions cluster={cluster} />
        <a class="button" href={linkTo("what-if", { fail: cluster_id })}>
          What if it fails?
        </a>
      </div>
    </Panel>
  );
}

function Check({ of: { health_check: check, check_views, check_rtt_ms, ttl_ms, vouched } }: { of: Cluster }) {
  const expected = [check?.status?.join(" or "), check?.body_contains && `the text "${check.body_contains}"`];
  return (
    <Panel title="Health check">
      {!check && <p class="dim">No hub sends a check to this cluster.</p>}
      <Facts
        facts={{
          Request: check && `${check.method ?? "GET"} ${check.url}`,
          Host: check?.host,
          Headers: check?.header_names?.join(", "),
          Expects: expected.filter(Boolean).join(", with "),
          Interval: check && `${milliseconds(check.interval_ms)}, with a timeout of ${milliseconds(check.timeout_ms)}`,
          "Round trip": check_rtt_ms !== null && milliseconds(check_rtt_ms),
          Heartbeat: ttl_ms !== null && `It must report at least every ${milliseconds(ttl_ms)}.`,
          Results: vouched
            ? check_views?.map(({ hub_id, region, passes, detail }) => (
                <p key={hub_id}>
                  <Badge state={passes ? "passing" : "failed"} /> from {region} ({hub_id}): {detail}
                </p>
              ))
            : "No hub confirms the state at present.",
        }}
      />
    </Panel>
  );
}

type Stretch = NonNullable<Traffic["clusters"][number]["uptime"]>["history"][number] & { readonly service: string };

function Uptime({ traffic: { clusters } }: { traffic: Traffic }) {
  const periods = clusters
    .flatMap(({ service, uptime }) => uptime?.history.map((period) => ({ ...period, service })) ?? [])
    .sort((a, b) => b.since.localeCompare(a.since));
  if (periods.length === 0) return null;
  const ratios = clusters.map((one) => `${one.service}: ${uptime(one.uptime?.ratio)}`);
  return (
    <Panel title="Uptime" aside={<span>{ratios.join(", ")}</span>}>
      <Table
        caption="Uptime"
        most={10}
        rows={periods}
        keyOf={(one) => `${one.service} ${one.since}`}
        columns={PERIODS}
      />
    </Panel>
  );
}

const PERIODS: readonly Column<Stretch>[] = [
  { title: "Since", cell: ({ since }) => clockTime(Date.parse(since)) },
  { title: "State", cell: ({ state }) => <Badge state={state} /> },
  { title: "Duration", isNumber: true, cell: ({ since, until }) => lasted(since, until) },
  { title: "Service", cell: ({ service }) => service },
  { title: "Reason", cell: ({ reason }) => reason },
];
