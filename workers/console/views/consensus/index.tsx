/** The consensus view: each group's leader, replication progress and proposals. */
import { linkTo, queryParam } from "../../address.ts";
import { answer, api } from "../../api.ts";
import { useLive } from "../../live.ts";
import { Ago } from "../../parts/ago.tsx";
import { Badge, toneOf } from "../../parts/badge.tsx";
import { Notice } from "../../parts/notice.tsx";
import { Panel } from "../../parts/panel.tsx";
import { type Column, Table } from "../../parts/table.tsx";
import { Waiting } from "../../parts/waiting.tsx";
import { counted } from "../../parts/wording.ts";
import { useWrites } from "../../planet.ts";
import { type GroupWrites, isFailing } from "../../situation/writes.ts";
import { type GroupLog, loadGroups, type Replica } from "./groups.ts";
import { Proposals } from "./proposals.tsx";
import "./consensus.css";

export default function ConsensusView() {
  const registry = useLive("registry", () => answer(api.registry.status.$get()));
  const alive = registry.data?.hubs.filter(({ state }) => state === "alive").map(({ hub_id }) => hub_id) ?? [];
  const expected = registry.data?.groups.map(({ group }) => group) ?? [];
  const { data, at, problem } = useLive(`consensus ${alive.length > 0}`, () => loadGroups(alive, expected), 3_000);
  const writes = useWrites();
  const selected = data?.find(({ group }) => group === queryParam("group")) ?? data?.[0];
  return (
    <>
      <Notice problem={registry.problem ?? problem} />
      <Panel title="Groups" aside={<Ago at={at} />}>
        {!data && !problem && <Waiting />}
        <Table
          caption="Groups"
          rows={data ?? []}
          keyOf={({ group }) => group}
          isSelected={(one) => one === selected}
          columns={groups(writes)}
        />
      </Panel>
      {selected && (
        <Panel title={`Replicas of ${selected.group}`} aside={<span>{inWords(selected)}</span>}>
          <Table
            caption={`Hubs of ${selected.group}`}
            rows={selected.replicas}
            keyOf={({ hub }) => hub}
            columns={replicas(selected)}
          />
        </Panel>
      )}
      {selected && <Proposals key={selected.group} group={selected.group} voters={selected.voters} />}
    </>
  );
}

const groups = (writes: readonly GroupWrites[]): readonly Column<GroupLog>[] => [
  { title: "Group", cell: ({ group }) => <a href={linkTo("consensus", { group })}>{group}</a> },
  {
    title: "Writes",
    cell: ({ group }) => {
      const found = writes.find((one) => one.group === group);
      return found ? <Badge state={found.state} tone={isFailing(found) ? "bad" : toneOf(found.state)} /> : "–";
    },
  },
  {
    title: "Leader",
    cell: ({ leader, need }) => leader ?? <Badge state={need === null ? "unknown" : "none"} tone="bad" />,
  },
  { title: "Votes", cell: votes },
  { title: "Term", isNumber: true, cell: ({ term }) => term ?? "–" },
  { title: "Commit index", isNumber: true, cell: ({ committed }) => committed ?? "–" },
];

function votes({ have, need }: GroupLog) {
  if (need === null) return <Badge state="no answer" tone="bad" />;
  return (
    <Badge
      state={`${have} available, ${need} required`}
      tone={have < need ? "bad" : have === need ? "doubtful" : "good"}
    />
  );
}

function inWords({ have, need }: GroupLog): string {
  if (need === null) return "none of its hubs answers";
  if (have < need) return "too few voters for writes";
  return have === need ? "writes stop if one more voter fails" : `can lose ${counted(have - need, "more voter")}`;
}

const replicas = ({ committed }: GroupLog): readonly Column<Replica>[] => [
  { title: "Hub", cell: ({ hub }) => hub },
  { title: "Role", cell: ({ role, log }) => (log === null ? <Badge state={role} tone="bad" /> : role) },
  { title: "Term", isNumber: true, cell: ({ log }) => log?.term ?? "–" },
  { title: "Applied index", isNumber: true, cell: ({ log }) => log?.applied ?? "–" },
  { title: "Entries behind", isNumber: true, cell: ({ log }) => behind(log && (committed ?? 0) - log.applied) },
  { title: "Entries kept", isNumber: true, cell: ({ log }) => log?.entries ?? "–" },
  { title: "Snapshot index", isNumber: true, cell: ({ log }) => log?.snapshot || "–" },
];

function behind(entries: number | null) {
  return entries ? <Badge state={String(entries)} tone="doubtful" /> : "–";
}
