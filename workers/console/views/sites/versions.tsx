/** The kept versions of one namespace's sites file. */
import type { VNode } from "preact";
import type { SiteVersions } from "../../../../hub-core/apply/answers.ts";
import { queryParam, setQuery } from "../../address.ts";
import { answer, api } from "../../api.ts";
import { useLive } from "../../live.ts";
import { Ago } from "../../parts/ago.tsx";
import { Notice } from "../../parts/notice.tsx";
import { Panel } from "../../parts/panel.tsx";
import { type Column, Table } from "../../parts/table.tsx";

const TITLE = "Applied versions";

const COLUMNS: readonly Column<SiteVersions["versions"][number]>[] = [
  {
    title: "Version",
    cell: ({ version, restores }) => (restores === null ? version : `${version} (rollback to ${restores})`),
  },
  { title: "Applied", cell: ({ applied_at }) => <Ago at={applied_at} /> },
  { title: "By", cell: ({ applied_by }) => applied_by },
  { title: "Sites", isNumber: true, cell: ({ sites }) => sites },
  { title: "Services", isNumber: true, cell: ({ services }) => services },
  { title: "Clusters", isNumber: true, cell: ({ clusters }) => clusters },
];

/** `namespaces` are those that the user may read. It must not be empty. */
export function Versions({ namespaces }: { namespaces: readonly string[] }): VNode {
  const namespace = [queryParam("versions"), "default"].find((one) => one && namespaces.includes(one)) ?? namespaces[0];
  const load = () => answer(api.sites.versions.$get({ query: { namespace } }));
  const { data, problem } = useLive(`versions ${namespace}`, load, 10_000, { onlyPolls: true });
  const choice = (
    <select
      aria-label="Namespace"
      value={namespace}
      onChange={(event) => setQuery({ versions: event.currentTarget.value })}
    >
      {namespaces.map((one) => (
        <option key={one}>{one}</option>
      ))}
    </select>
  );
  return (
    <Panel title={TITLE} aside={namespaces.length > 1 && choice}>
      <Notice problem={problem} />
      {data && (
        <Table caption={TITLE} most={3} rows={data.versions} keyOf={({ version }) => `${version}`} columns={COLUMNS} />
      )}
    </Panel>
  );
}
