/** The services view: all services and clusters, with a search, and the actions that add and remove a cluster. */
import { useSignal } from "@preact/signals";
import type { VNode } from "preact";
import { useRef } from "preact/hooks";
import { DEFAULT_NAMESPACE } from "../../../../hub-core/base/types.ts";
import { linkTo, queryParam, setQuery } from "../../address.ts";
import { useShortcut } from "../../keys.ts";
import { Canaries } from "../../parts/canaries.tsx";
import { Empty } from "../../parts/empty.tsx";
import { Notice } from "../../parts/notice.tsx";
import { StatusTable } from "../../parts/status-table.tsx";
import { Incomplete } from "../../parts/traffic.tsx";
import { Waiting } from "../../parts/waiting.tsx";
import { counted } from "../../parts/wording.ts";
import { useDeclared, useSickClusters } from "../../services.ts";
import { mayWrite } from "../../session.ts";
import type { StatusRow } from "../../status-rows.ts";
import { useIncidents, useRecentTraffic } from "../../traffic.ts";
import { AddCluster } from "./add-cluster.tsx";
import { Clusters } from "./clusters.tsx";
import { type Found, useListing } from "./listing.ts";
import { serviceRows } from "./rows.ts";
import "./services.css";

export default function ServicesView(): VNode {
  const search = queryParam("search") ?? "";
  const service = queryParam("service");
  const namespace = queryParam("namespace");
  const { data, problem, reload } = useListing({ search, service, namespace }, queryParam("after"));
  const isAdding = useSignal(false);
  const setAdding = (value: boolean): void => {
    isAdding.value = value;
  };
  const input = useRef<HTMLInputElement>(null);
  useShortcut("/", "Search", () => input.current?.select());
  return (
    <>
      <div class="row">
        <label class="search">
          <span class="unseen">Search</span>
          <input
            ref={input}
            type="search"
            value={search}
            maxLength={200}
            placeholder="Search id, service, region, address or state"
            autocomplete="off"
            autocapitalize="off"
            spellcheck={false}
            onInput={(event) => setQuery({ search: event.currentTarget.value, after: null })}
          />
        </label>
        {mayWrite() && (
          <button type="button" class="main" aria-haspopup="dialog" onClick={() => setAdding(true)}>
            Add a cluster …
          </button>
        )}
      </div>
      <Notice problem={problem} />
      {data ? <Results found={data} onChange={reload} /> : !problem && <Waiting />}
      {isAdding.value && (
        <AddCluster
          service={service}
          known={data?.page.totals?.services ?? []}
          namespace={namespace}
          onClose={() => {
            setAdding(false);
            reload();
          }}
        />
      )}
    </>
  );
}

function Results({ found: { page, filter }, onChange }: { found: Found; onChange: () => void }): VNode {
  const traffic = useRecentTraffic();
  const recent = traffic.problem ? null : traffic.data;
  const declared = useDeclared().data?.services ?? [];
  const incidents = useIncidents({ state: "open" }).data?.incidents ?? [];
  const sick = useSickClusters();
  const { totals, clusters } = page;
  const rows = totals ? serviceRows({ offered: totals.services, declared, incidents, sick, recent }, filter) : [];
  const hasNamespaces =
    totals?.has_namespaces || [...rows, ...clusters].some(({ namespace }) => namespace !== DEFAULT_NAMESPACE);
  const unlisted = totals ? totals.found_services - totals.services.length : 0;
  const isEmpty = rows.length === 0 && clusters.length === 0;
  return (
    <>
      <Summary page={page} filter={filter} />
      <Notice problem={traffic.problem} />
      <Incomplete traffic={recent} />
      {isEmpty && totals?.clusters === 0 ? (
        <Empty title="Nothing is running yet">
          A cluster is one copy of your application. Add one with <code>mpreg register</code>
          {mayWrite() && ", or here"}.
        </Empty>
      ) : (
        isEmpty && <Empty title="Nothing found">A cluster must have all the words of the search.</Empty>
      )}
      {rows.length > 0 && (
        <StatusTable
          noun="Service"
          rows={rows}
          recent={recent}
          details={[{ title: "Healthy clusters", cell: linkToClusters }]}
          hasNamespaces={hasNamespaces}
          most={8}
          hint={
            unlisted > 0 &&
            `The worst services are listed. Search to find one of the other ${unlisted.toLocaleString("en")}.`
          }
        />
      )}
      <Canaries />
      <Clusters
        page={page}
        service={filter.service}
        recent={recent}
        hasNamespaces={hasNamespaces}
        onChange={onChange}
      />
    </>
  );
}

function linkToClusters({ service, namespace, detail }: StatusRow): VNode {
  return (
    <a href={linkTo("services", { service, namespace })} title={`Show only the clusters of ${service}`}>
      {detail}
    </a>
  );
}

function Summary({ page: { totals }, filter: { search, service, namespace } }: Found): VNode | null {
  if (!totals) return null;
  const all = counted(totals.clusters, "cluster");
  const isFiltered = Boolean(search || service || namespace);
  return (
    <p class="summary">
      <span role="status">
        {isFiltered ? `${totals.found.toLocaleString("en")} of ${all}` : all}
        {service && `, for the service ${service}`}
        {namespace && namespace !== DEFAULT_NAMESPACE && ` in the namespace ${namespace}`}
      </span>
      {isFiltered ? (
        <a href={linkTo("services")}>Show all</a>
      ) : (
        totals.unhealthy > 0 && (
          <a href={linkTo("services", { search: "unhealthy" })}>
            {totals.unhealthy.toLocaleString("en")} out of service
          </a>
        )
      )}
    </p>
  );
}
