/** Lists a group's proposals, with a form for creating one. */
import { linkTo, queryParam, setQuery } from "../../address.ts";
import { answer, api } from "../../api.ts";
import { useLive } from "../../live.ts";
import { Ago } from "../../parts/ago.tsx";
import { useAttempt } from "../../parts/attempt.ts";
import { Badge } from "../../parts/badge.tsx";
import { jsonOf, shown } from "../../parts/json.ts";
import { Notice } from "../../parts/notice.tsx";
import { Panel } from "../../parts/panel.tsx";
import { Table } from "../../parts/table.tsx";
import { mayWrite } from "../../session.ts";
import { Ballot, type Proposal } from "./ballot.tsx";

export function Proposals({ group, voters }: { group: string; voters: readonly string[] }) {
  const { data, problem } = useLive(
    `proposals ${group}`,
    () => {
      return answer(api.consensus.proposals.$get({ query: { group, limit: "50" } }));
    },
    2_000,
  );
  const proposals = (data?.proposals ?? []) as readonly Proposal[];
  const selected = queryParam("proposal");
  return (
    <Panel title="Proposals" aside={data && <span>{pendingOf(proposals)}</span>}>
      <Notice problem={problem} />
      {mayWrite() && <Propose group={group} />}
      {selected !== null && <Selected key={selected} id={selected} voters={voters} />}
      {proposals.length > 0 && (
        <Table
          caption={`Proposals of ${group}`}
          rows={proposals}
          keyOf={({ proposal_id }) => proposal_id}
          isSelected={({ proposal_id }) => proposal_id === selected}
          columns={[
            {
              title: "Key",
              cell: ({ proposal_id, key }) => <a href={linkTo("consensus", { group, proposal: proposal_id })}>{key}</a>,
            },
            { title: "State", cell: ({ state }) => <Badge state={state} /> },
            { title: "Value", cell: ({ value }) => <code class="short">{shown(value)}</code> },
            {
              title: "Votes",
              isNumber: true,
              cell: ({ kind, votes, required_votes }) =>
                kind === "ballot" ? `${votes.filter(({ vote }) => vote === "yes").length} of ${required_votes}` : "–",
            },
            { title: "Proposed", isNumber: true, cell: ({ created_at }) => <Ago at={created_at} /> },
          ]}
        />
      )}
      {data && proposals.length === 0 && <p class="hint">This group has no recent proposals.</p>}
    </Panel>
  );
}

/** Fetched separately, because a linked proposal may no longer be on the first page. */
function Selected({ id, voters }: { id: string; voters: readonly string[] }) {
  const { data, problem } = useLive(
    `proposal ${id}`,
    () => answer(api.consensus.proposals[":id"].$get({ param: { id } })),
    2_000,
  );
  return (
    <>
      <Notice problem={problem} />
      {data && <Ballot proposal={data as Proposal} voters={voters} />}
    </>
  );
}

function pendingOf(proposals: readonly Proposal[]): string {
  const pending = proposals.filter(({ state }) => state === "pending").length;
  return pending === 0 ? "none open" : `${pending} open`;
}

function Propose({ group }: { group: string }) {
  const { attempt, problem } = useAttempt();
  const submit = (event: SubmitEvent): void => {
    event.preventDefault();
    const form = event.currentTarget as HTMLFormElement;
    const given = new FormData(form);
    void attempt(async () => {
      const json = {
        group,
        kind: given.get("ballot") === "on" ? ("ballot" as const) : ("write" as const),
        key: String(given.get("key")),
        value: jsonOf(String(given.get("value"))),
        timeout_ms: Number(given.get("seconds")) * 1_000,
      };
      const { proposal_id } = (await answer(api.consensus.proposals.$post({ json, header: {} }))) as Proposal;
      form.reset();
      setQuery({ proposal: proposal_id });
    });
  };
  return (
    <details class="more">
      <summary>Propose</summary>
      <form class="fields" onSubmit={submit}>
        <label>
          Key
          <input name="key" required maxLength={512} autocomplete="off" spellcheck={false} />
        </label>
        <label>
          Value (JSON or text)
          <input name="value" required autocomplete="off" spellcheck={false} />
        </label>
        <label>
          Timeout in seconds
          <input name="seconds" type="number" min="1" max="600" defaultValue="60" required />
        </label>
        <label class="check">
          <input name="ballot" type="checkbox" defaultChecked />
          Require a vote
        </label>
        <button type="submit" class="main">
          Propose to {group}
        </button>
      </form>
      <Notice problem={problem.value} />
    </details>
  );
}
