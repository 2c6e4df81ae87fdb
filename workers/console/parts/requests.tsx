/** The recent requests that failed, were retried or were slow. */
import { useSignal } from "@preact/signals";
import type { TroubledRequest } from "../../../hub-core/services/traffic/rows.ts";
import { answer, api } from "../api.ts";
import { milliseconds } from "../figures.ts";
import { useLive } from "../live.ts";
import type { TrafficQuery } from "../traffic.ts";
import { SinceTime } from "./ago.tsx";
import { Badge } from "./badge.tsx";
import { Notice } from "./notice.tsx";
import { Panel } from "./panel.tsx";
import { type Column, Table } from "./table.tsx";

const TITLE = "Failed, retried and slow requests";

const COLUMNS: readonly Column<TroubledRequest>[] = [
  { title: "Request", cell: ({ method, host, path }) => `${method} ${host}${path}` },
  { title: "When", cell: ({ at }) => <SinceTime since={{ at: Date.parse(at), isExact: true }} /> },
  { title: "Status", isNumber: true, cell: ({ status }) => status ?? "–" },
  { title: "Took", isNumber: true, cell: ({ took_ms }) => milliseconds(took_ms) },
  {
    title: "Reason and attempts",
    cell: ({ id, kind, reason, attempts }) => (
      <>
        <p>
          {kind === "failed" ? <Badge state={kind} /> : <Badge state={kind} tone="doubtful" />} {reason}
        </p>
        {attempts.map(({ cluster_id, endpoint, started_ms, took_ms, result }) => (
          <p key={`${endpoint} ${started_ms}`} class="dim">
            {cluster_id} at {endpoint}: {result}, after {milliseconds(took_ms)}
          </p>
        ))}
        <code>{id}</code>
      </>
    ),
  },
];

export function Requests({ of = {} }: { of?: Pick<TrafficQuery, "namespace" | "service" | "cluster"> }) {
  const typed = useSignal<string | null>(null);
  const id = typed.value?.trim() ?? "";
  const query = { ...of, ...(id !== "" && { id }) };
  const load = () => answer(api.requests.$get({ query }));
  const { data, problem } = useLive(`requests ${JSON.stringify(query)}`, load, 10_000, { onlyPolls: true });
  const search = (
    <input
      type="search"
      aria-label="Request id"
      placeholder="Request id"
      maxLength={64}
      value={typed.value ?? ""}
      onInput={({ currentTarget }) => {
        typed.value = currentTarget.value;
      }}
    />
  );
  // The view's own notices already name an edge or a region that does not answer.
  if (typed.value === null && !data?.requests.length) return null;
  return (
    <Panel title={TITLE} aside={search}>
      {id !== "" && <Notice problem={problem} />}
      {data?.requests.length === 0 && (
        <p class="dim">No recent request with this id has failed, was retried or was slow.</p>
      )}
      {data && data.requests.length > 0 && (
        <Table caption={TITLE} most={5} rows={data.requests} keyOf={(one) => `${one.at} ${one.id}`} columns={COLUMNS} />
      )}
    </Panel>
  );
}
