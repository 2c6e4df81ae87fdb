/** The sites view: whether each site works, with its traffic, DNS records and applied versions. */
import { DEFAULT_NAMESPACE } from "../../../../hub-core/base/types.ts";
import { linkTo } from "../../address.ts";
import { Canaries } from "../../parts/canaries.tsx";
import { Empty } from "../../parts/empty.tsx";
import { Notice } from "../../parts/notice.tsx";
import { Requests } from "../../parts/requests.tsx";
import { StatusTable } from "../../parts/status-table.tsx";
import { Incomplete } from "../../parts/traffic.tsx";
import { Waiting } from "../../parts/waiting.tsx";
import { useDeclared } from "../../services.ts";
import { useRecentTraffic } from "../../traffic.ts";
import { DnsRecords } from "./dns-records.tsx";
import { siteRows } from "./rows.ts";
import { Versions } from "./versions.tsx";

export default function SitesView() {
  const declared = useDeclared();
  const recent = useRecentTraffic();
  const problem = declared.problem ?? recent.problem;
  if (!declared.data) return problem ? <Notice problem={problem} /> : <Waiting />;
  const current = recent.problem ? null : recent.data;
  const sites = siteRows(declared.data, current);
  const namespaces = new Set([...declared.data.sites, ...declared.data.services].map(({ namespace }) => namespace));
  return (
    <>
      <Notice problem={problem} />
      <Incomplete traffic={current} />
      <Canaries />
      {sites.length > 0 ? (
        <StatusTable
          noun="Site"
          rows={sites}
          recent={current}
          details={[{ title: "Services", cell: ({ detail }) => detail }]}
          hasNamespaces={sites.some(({ namespace }) => namespace !== DEFAULT_NAMESPACE)}
          most={25}
        />
      ) : (
        <Empty title="No sites yet">
          Declare a host name and its clusters in a sites file, and run <code>mpreg apply sites.yaml</code>.{" "}
          <a class="in-text" href={linkTo("services")}>
            Services
          </a>{" "}
          lists what is running.
        </Empty>
      )}
      <DnsRecords />
      <Requests />
      {namespaces.size > 0 && <Versions namespaces={[...namespaces].sort()} />}
    </>
  );
}
