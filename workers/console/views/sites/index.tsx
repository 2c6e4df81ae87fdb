/** The sites view: whether each site and service works, with its traffic now, today and yesterday. */

import type { Traffic } from "../../../../hub-core/services/traffic/answers.ts";
import { linkTo } from "../../address.ts";
import { amount, dayOf, milliseconds, sumOf, type Tally, type Trend, tallyOf } from "../../figures.ts";
import { Badge } from "../../parts/badge.tsx";
import { Canaries } from "../../parts/canaries.tsx";
import { Empty } from "../../parts/empty.tsx";
import { Notice } from "../../parts/notice.tsx";
import { Panel } from "../../parts/panel.tsx";
import { Requests } from "../../parts/requests.tsx";
import { type Column, Table } from "../../parts/table.tsx";
import { Errors, Incomplete } from "../../parts/traffic.tsx";
import { Waiting } from "../../parts/waiting.tsx";
import { useDeclared, useOffered, useSickClusters } from "../../services.ts";
import { useRecentTraffic, useTraffic } from "../../traffic.ts";
import { DnsRecords } from "./dns-records.tsx";
import { type Row, serviceRows, siteRows } from "./rows.ts";
import { Sparkline } from "./sparkline.tsx";
import { Versions } from "./versions.tsx";
import "./sites.css";

const SHOWN = 25;

export default function SitesView() {
  const declared = useDeclared();
  const offered = useOffered();
  const recent = useRecentTraffic();
  const sick = useSickClusters();
  // Yesterday began up to 49 hours ago, if the clocks were set back in between.
  const days = useTraffic({ since: "49h", step: "hour", clusters: "failing" }, 30_000);
  const problem = declared.problem ?? offered.problem ?? recent.problem ?? days.problem;
  if (!declared.data) return problem ? <Notice problem={problem} /> : <Waiting />;
  const current = recent.problem ? null : recent.data;
  const sites = siteRows(declared.data, current);
  const services = serviceRows(declared.data, offered.data ?? [], current, sick);
  const namespaces = new Set([...declared.data.sites, ...declared.data.services].map(({ namespace }) => namespace));
  const table = (caption: string, name: string, detail: string, rows: readonly Row[]) => (
    <Panel title={caption} aside={<span>"Now" is the last 3 minutes. Errors are 5xx or broken.</span>}>
      <Table
        caption={caption}
        most={SHOWN}
        rows={rows}
        keyOf={(row) => `${row.namespace} ${row.name}`}
        columns={columns(name, detail, current, days.data)}
      />
    </Panel>
  );
  return (
    <>
      <Notice problem={problem} />
      <Incomplete traffic={current} />
      <Canaries />
      {sites.length > 0 ? (
        table("Sites", "Site", "Services", sites)
      ) : (
        <Empty title="No sites yet">
          Declare a host name and its clusters in a sites file, and run <code>mpreg apply sites.yaml</code>.
        </Empty>
      )}
      {services.length > 0 && table("Services", "Service", "Healthy clusters", services)}
      <DnsRecords />
      <Requests />
      {namespaces.size > 0 && <Versions namespaces={[...namespaces].sort()} />}
    </>
  );
}

function columns(name: string, detail: string, recent: Traffic | null, days: Traffic | null): Column<Row>[] {
  const trendOf = (row: Row, traffic: Traffic): Trend => row.countedIn(traffic).flatMap(({ trend }) => trend);
  const day = (daysAgo: number) => (row: Row) => days && dayOf(trendOf(row, days), days.until, daysAgo);
  const latency = (row: Row): string => {
    const all = recent ? row.countedIn(recent).flatMap(({ latency_ms }) => latency_ms?.p95 ?? []) : [];
    return all.length > 0 ? milliseconds(Math.max(...all)) : "–";
  };
  return [
    { title: name, cell: (row) => <Name of={row} /> },
    { title: "State", cell: ({ state }) => <Badge state={state} /> },
    requests("Requests now", (row) => recent && sumOf(row.countedIn(recent).map(tallyOf))),
    { title: "p95", isNumber: true, cell: latency },
    requests("Today", day(0)),
    requests("Yesterday", day(1)),
    { title: "Last 2 days", cell: (row) => days && <Sparkline trend={trendOf(row, days)} over={days} /> },
    { title: detail, cell: (row) => row.detail },
  ];
}

/** A column of requests, with their errors below. */
function requests(title: string, tallyFor: (row: Row) => Tally | null): Column<Row> {
  const cell = (row: Row) => {
    const tally = tallyFor(row);
    if (!tally) return "–";
    return (
      <>
        {amount(tally.requests)}
        {tally.errors > 0 && (
          <small class="errors">
            errors: <Errors of={tally} />
          </small>
        )}
      </>
    );
  };
  return { title, isNumber: true, cell };
}

function Name({ of: { name, namespace, service } }: { of: Row }) {
  return (
    <>
      {service ? <a href={linkTo("service", { name: service, namespace })}>{name}</a> : name}{" "}
      {namespace !== null && namespace !== "default" && <span class="dim">{namespace}</span>}
    </>
  );
}
