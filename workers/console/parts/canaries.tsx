/** The canaries of all services, or of one. It shows nothing while there is none. */
import type { Canary } from "../../../hub-core/services/canary/answers.ts";
import { linkTo } from "../address.ts";
import { answer, api } from "../api.ts";
import { amount } from "../figures.ts";
import { useLive } from "../live.ts";
import { Badge, type Tone } from "./badge.tsx";
import { Panel } from "./panel.tsx";
import { type Column, Table } from "./table.tsx";

const TONES: Readonly<Record<Canary["state"], Tone>> = {
  running: "doubtful",
  promoted: "good",
  stopped: "bad",
  cleared: "resting",
};

export function Canaries({ of: query = {} }: { of?: { service?: string; namespace?: string } }) {
  const { data } = useLive(`canaries ${query.service} ${query.namespace}`, () => answer(api.canaries.$get({ query })));
  if (!data?.canaries.length) return null;
  return (
    <Panel title="Canaries" aside={<span>Figures of the latest step</span>}>
      <Table
        caption="Canaries"
        rows={data.canaries}
        keyOf={(one) => `${one.namespace} ${one.service}`}
        columns={COLUMNS}
      />
    </Panel>
  );
}

function counts({ requests, failed, slow }: Canary["compared"]["new"]): string {
  return `${amount(requests)} requests, ${amount(failed)} failed, ${amount(slow)} slow`;
}

const COLUMNS: readonly Column<Canary>[] = [
  {
    title: "Canary",
    cell: ({ service, namespace, summary }) => (
      <a class="sentence" href={linkTo("service", { name: service, namespace })}>
        {summary}
      </a>
    ),
  },
  { title: "State", cell: ({ state }) => <Badge state={state} tone={TONES[state]} /> },
  { title: "New version", cell: ({ compared }) => counts(compared.new) },
  { title: "Old version", cell: ({ compared }) => counts(compared.old) },
];
