/** The leases of one scope, and the lease of one key. A lock is a key on its holder's lease. */
import type { VNode } from "preact";
import type { LeaseWithKeys } from "../../../../hub-core/base/wire/key-values.ts";
import { queryParam, setQuery } from "../../address.ts";
import { answer, api } from "../../api.ts";
import { type Live, useLive } from "../../live.ts";
import { Ago } from "../../parts/ago.tsx";
import { Facts } from "../../parts/facts.tsx";
import { Notice } from "../../parts/notice.tsx";
import { type Column, Table } from "../../parts/table.tsx";
import { Waiting } from "../../parts/waiting.tsx";
import { KeyLink } from "./key-list.tsx";
import { scopeOf } from "./keys.ts";
import { leaseTimes } from "./lease-times.ts";

const KEYS_IN_A_ROW = 3;
const KEYS_IN_DETAILS = 10;

/** Grants and renewals cause no events, and one lease can have thousands of keys. */
function usePolled<T>(key: string, load: () => Promise<T>): Live<T> {
  return useLive(key, load, 5_000, { onlyPolls: true });
}

export function LeaseList({ group }: { group: string }): VNode {
  const cursor = group === queryParam("only") ? queryParam("after") : null;
  const query = { scope: scopeOf(group), limit: "100", ...(cursor && { cursor }) };
  const { data, at, problem } = usePolled(`leases ${JSON.stringify(query)}`, () => answer(api.leases.$get({ query })));
  if (!data || at === null) return problem ? <Notice problem={problem} /> : <Waiting />;
  return (
    <>
      <Notice problem={problem} />
      {data.leases.length === 0 ? (
        <p class="hint">No leases.</p>
      ) : (
        <Table caption={`Leases of ${group}`} rows={data.leases} keyOf={(one) => one.lease_id} columns={columns(at)} />
      )}
      {data.next_cursor && (
        <button type="button" onClick={() => setQuery({ after: data.next_cursor, only: group }, { step: true })}>
          Next 100
        </button>
      )}
    </>
  );
}

function columns(readAt: number): Column<LeaseWithKeys>[] {
  return [
    { title: "Lease", cell: ({ lease_id }) => lease_id },
    {
      title: "Keys",
      cell: ({ keys, group }) => (
        <>
          {keys.slice(0, KEYS_IN_A_ROW).map((key) => (
            <p key={key} class="row-name">
              <KeyLink name={key} scope={group} />
            </p>
          ))}
          {keys.length > KEYS_IN_A_ROW && <p class="dim">and {keys.length - KEYS_IN_A_ROW} more</p>}
          {keys.length === 0 && <span class="dim">none</span>}
        </>
      ),
    },
    { title: "TTL", isNumber: true, cell: (lease) => leaseTimes(lease, readAt).ttl },
    { title: "Time left", isNumber: true, cell: (lease) => leaseTimes(lease, readAt).left },
  ];
}

export function LeaseDetails({ id, group }: { id: string; group: string }): VNode {
  const load = () => answer(api.leases[":id"].$get({ param: { id }, query: { scope: scopeOf(group) } }));
  const { data, at, problem } = usePolled(`lease ${group} ${id}`, load);
  if (!data || at === null) return problem ? <Notice problem={problem} /> : <Waiting />;
  const { ttl, left } = leaseTimes(data, at);
  return (
    <>
      <Notice problem={problem} />
      <Facts facts={{ TTL: ttl, "Time left": left, Granted: <Ago at={data.granted_at} /> }} />
      <Table
        caption={`Keys of ${id}`}
        most={KEYS_IN_DETAILS}
        rows={data.keys}
        keyOf={(key) => key}
        columns={[{ title: "Keys that end with the lease", cell: (key) => <KeyLink name={key} scope={group} /> }]}
      />
    </>
  );
}
