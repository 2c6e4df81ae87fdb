/** The membership view: each group's members and suspicions, as its coordinator sees them. */
import { linkTo, queryParam, setQuery } from "../../address.ts";
import { answer, api, hubApi } from "../../api.ts";
import { isGone } from "../../hub-state.ts";
import { now, useLive } from "../../live.ts";
import { Ago, ago } from "../../parts/ago.tsx";
import { Badge } from "../../parts/badge.tsx";
import { Choice } from "../../parts/choice.tsx";
import { Counts } from "../../parts/counts.tsx";
import { Empty } from "../../parts/empty.tsx";
import { Notice } from "../../parts/notice.tsx";
import { Panel } from "../../parts/panel.tsx";
import { type Column, Table } from "../../parts/table.tsx";
import { Waiting } from "../../parts/waiting.tsx";
import { type PlanetNode, usePlanet } from "../../planet.ts";
import { type Known, type Member, memberFrom, membersOf } from "./members.ts";
import { LifeLegend, SPANS, type Span, StateTimeline } from "./state-timeline.tsx";
import { Suspicions } from "./suspicions.tsx";
import "./membership.css";

export default function MembershipView() {
  const { data, problem } = useLive("registry", () => answer(api.registry.status.$get()));
  const hubs = usePlanet().data?.nodes.filter(({ kind }) => kind === "hub") ?? [];
  const nodes = new Map(hubs.map((hub) => [hub.id, hub]));
  const span = SPANS.find(({ name }) => name === queryParam("span")) ?? SPANS[0];
  if (!data) return problem ? <Notice problem={problem} /> : <Waiting />;
  const alive = new Set(data.hubs.filter(({ state }) => state === "alive").map(({ hub_id }) => hub_id));
  const counts = Object.groupBy(data.hubs, (hub) => stateOf(hub, nodes));
  const hubsOf = (parent: string): Known[] => data.hubs.filter((hub) => hub.hub_id === parent || hub.parent === parent);
  const failures = (parent: string): number => hubsOf(parent).filter(({ state }) => state === "failed").length;
  const worstFirst = data.groups.toSorted((a, b) => failures(b.parent) - failures(a.parent));
  return (
    <>
      <Notice problem={problem} />
      <div class="membership-head">
        <Counts of="hubs" counts={Object.entries(counts).map(([state, hubs]) => [state, hubs?.length ?? 0])} />
        <Choice
          title="Timeline range"
          options={Object.fromEntries(SPANS.map(({ name }, i) => [name, i === 0 ? null : name]))}
          chosen={span === SPANS[0] ? null : span.name}
          choose={(name) => setQuery({ span: name })}
        />
      </div>
      <LifeLegend />
      {worstFirst.map(({ group, parent, coordinator, acting }) => (
        <Group
          key={group}
          group={group}
          by={coordinator ?? parent}
          isActing={acting}
          hubs={hubsOf(parent)}
          nodes={nodes}
          alive={alive}
          span={span}
        />
      ))}
    </>
  );
}

type Nodes = ReadonlyMap<string, PlanetNode>;

/** A member that is alive may report that it is degraded. */
function stateOf({ hub_id, state }: Known, nodes: Nodes): string {
  return state === "alive" ? (nodes.get(hub_id)?.state ?? state) : state;
}

interface GroupProps {
  readonly nodes: Nodes;
  readonly group: string;
  /** The hub whose view of the group is shown. */
  readonly by: string;
  readonly isActing: boolean;
  /** The group's hubs according to the catalog, shown if `by` is unreachable. */
  readonly hubs: readonly Known[];
  /** Ids of the hubs that are alive in any group. */
  readonly alive: ReadonlySet<string>;
  readonly span: Span;
}

function Group({ group, by, isActing, hubs, alive, span, nodes }: GroupProps) {
  // In a partition, a request to a failed hub would hang until its timeout.
  const isDown = isGone(hubs.find(({ hub_id }) => hub_id === by)?.state);
  const { data, problem } = useLive(
    `status ${by} ${isDown}`,
    async () => (isDown ? null : answer(hubApi(by).api.status.$get())),
    2_000,
  );
  const isSilent = isDown || problem !== null;
  const members = isSilent ? hubs.map(memberFrom) : data && membersOf(data, group, alive);
  const selected = queryParam("hub");
  return (
    <Panel
      title={group}
      aside={
        isSilent ? (
          <span>{by} does not answer, so the states are from other hubs</span>
        ) : (
          <span>
            seen by <a href={linkTo("membership", { hub: by })}>{by}</a>
            {isActing && ", which acts for its failed parent"}
          </span>
        )
      }
    >
      {members && <Suspicions members={members} />}
      {members && (
        <Table
          caption={`Members of ${group}`}
          rows={members}
          keyOf={({ hub_id }) => hub_id}
          isSelected={({ hub_id }) => hub_id === selected}
          columns={columns(span, nodes)}
        />
      )}
      {data && !members && <Empty title="No coordinator">{by} has left this group. Another hub will take over.</Empty>}
    </Panel>
  );
}

const columns = (span: Span, nodes: Nodes): Column<Member>[] => [
  { title: "Hub", cell: ({ hub_id }) => <a href={linkTo("membership", { hub: hub_id })}>{hub_id}</a> },
  { title: "State", cell: (member) => <Badge state={stateOf(member, nodes)} /> },
  { title: span.title, cell: (member) => <StateTimeline member={member} span={span} /> },
  {
    title: "Since",
    cell: (member) => {
      const { since, state } = nodes.get(member.hub_id) ?? {};
      if (!since || state !== stateOf(member, nodes)) return "–";
      return (
        <>
          {!since.isExact && "≥ "}
          <Ago at={since.at} />
        </>
      );
    },
  },
  {
    title: "Last contact",
    isNumber: true,
    cell: ({ last_heard_at }) => (last_heard_at === null ? "–" : ago(now.value - Date.parse(last_heard_at))),
  },
  {
    title: "Round trip",
    isNumber: true,
    cell: ({ rtt_ms }) => (rtt_ms === null ? "–" : `${Math.round(rtt_ms)} ms`),
  },
  {
    title: "Loss",
    isNumber: true,
    cell: ({ loss }) => (loss === null ? "–" : `${Math.round(loss * 100)} %`),
  },
  { title: "Incarnation", isNumber: true, cell: ({ incarnation }) => incarnation },
];
