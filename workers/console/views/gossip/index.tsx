/** The gossip view: a test message and statistics per group. */
import { answer, api } from "../../api.ts";
import { useLive } from "../../live.ts";
import { Ago } from "../../parts/ago.tsx";
import { Badge } from "../../parts/badge.tsx";
import { Notice } from "../../parts/notice.tsx";
import { Panel } from "../../parts/panel.tsx";
import { type Column, Table } from "../../parts/table.tsx";
import { bytes, percent } from "../../parts/units.ts";
import { Waiting } from "../../parts/waiting.tsx";
import { type GroupGossip, loadGossip } from "./groups.ts";
import { TestMessage } from "./test-message.tsx";
import "./gossip.css";

export default function GossipView() {
  const registry = useLive("registry", () => answer(api.registry.status.$get()));
  const groups = registry.data?.groups ?? [];
  const { data, at, problem } = useLive(`gossip ${groups.length > 0}`, () => loadGossip(groups));
  const alive = registry.data?.hubs.filter(({ state }) => state === "alive") ?? [];
  return (
    <>
      <Notice problem={registry.problem ?? problem} />
      <TestMessage hubs={alive.map(({ hub_id }) => hub_id)} />
      <Panel title="Groups" aside={<Ago at={at} />}>
        {!data && !problem && <Waiting />}
        {data && <Table caption="Gossip by group" rows={data} keyOf={({ group }) => group} columns={COLUMNS} />}
      </Panel>
    </>
  );
}

const COLUMNS: readonly Column<GroupGossip>[] = [
  { title: "Group", cell: ({ group }) => group },
  {
    title: "Messages in",
    isNumber: true,
    cell: ({ stats }) => stats?.messages_received.toLocaleString() ?? <Badge state="no answer" tone="bad" />,
  },
  { title: "Messages out", isNumber: true, cell: ({ stats }) => stats?.messages_sent.toLocaleString() ?? "–" },
  {
    title: "Duplicates",
    isNumber: true,
    cell: ({ stats }) => (stats ? percent(stats.duplicates, stats.rumors_received) : "–"),
  },
  {
    title: "Traffic",
    isNumber: true,
    cell: ({ stats }) => (stats ? bytes(stats.bytes_sent + stats.bytes_received) : "–"),
  },
  { title: "Queued", isNumber: true, cell: ({ stats }) => stats?.queue_depth ?? "–" },
  {
    title: "Anti-entropy",
    isNumber: true,
    cell: ({ stats }) => (stats ? <Ago at={stats.last_anti_entropy_at} /> : "–"),
  },
  {
    title: "Strategy",
    cell: ({ stats }) => stats && `${stats.strategy}, ${stats.fanout} peers every ${stats.interval_ms / 1_000} s`,
  },
  { title: "Reported by", cell: ({ hub }) => hub },
];
