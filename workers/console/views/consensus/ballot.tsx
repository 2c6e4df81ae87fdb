/** Shows a proposal and its votes, with a voting form for authorised users. */
import { answer, api, hubApi } from "../../api.ts";
import { now } from "../../live.ts";
import { Ago, ago } from "../../parts/ago.tsx";
import { useAttempt } from "../../parts/attempt.ts";
import { Badge } from "../../parts/badge.tsx";
import { Notice } from "../../parts/notice.tsx";
import { Value } from "../../parts/value.tsx";
import { mayWrite } from "../../session.ts";

export interface Proposal {
  readonly proposal_id: string;
  readonly proposer: string;
  readonly kind: "write" | "ballot";
  readonly key: string;
  readonly value: unknown;
  readonly state: "pending" | "committed" | "rejected" | "expired";
  readonly required_votes: number;
  readonly votes: readonly { readonly hub_id: string; readonly vote: "yes" | "no"; readonly reason?: string | null }[];
  readonly created_at: string;
  readonly expires_at: string;
  readonly decided_at?: string | null;
}

export function Ballot({ proposal, voters }: { proposal: Proposal; voters: readonly string[] }) {
  const {
    proposal_id: id,
    key,
    value,
    kind,
    state,
    votes,
    required_votes,
    proposer,
    created_at,
    expires_at,
  } = proposal;
  const { attempt, problem } = useAttempt();
  const undecided = voters.filter((hub) => !votes.some(({ hub_id }) => hub_id === hub));
  const isOpen = state === "pending";
  return (
    <article class="ballot" aria-label={`Proposal of ${key}`}>
      <header>
        <h3>{key}</h3>
        <Badge state={state} />
        <span class="dim">
          by {proposer}, <Ago at={created_at} />
          {isOpen && `, expires in ${ago(Date.parse(expires_at) - now.value)}`}
        </span>
        {isOpen && mayWrite(key) && (
          <button
            type="button"
            onClick={() => attempt(() => answer(api.consensus.proposals[":id"].$delete({ param: { id }, header: {} })))}
          >
            Withdraw
          </button>
        )}
      </header>
      <Value of={value} />
      {kind === "ballot" && (
        <ul class="votes" aria-label={`Votes, ${required_votes} required`}>
          {votes.map(({ hub_id, vote, reason }) => (
            <li key={hub_id}>
              <Badge state={vote} /> {hub_id} {reason && <span class="dim">{reason}</span>}
            </li>
          ))}
          {undecided.map((hub) => (
            <li key={hub} class="dim">
              <Badge state={isOpen ? "waiting" : "no vote"} /> {hub}
            </li>
          ))}
        </ul>
      )}
      {isOpen && kind === "ballot" && mayWrite(key) && undecided.length > 0 && (
        <Vote
          hubs={undecided}
          cast={(hub, vote, reason) =>
            attempt(() => {
              const json = reason === "" ? { vote } : { vote, reason };
              return answer(
                hubApi(hub).api.consensus.proposals[":id"].votes.$post({ param: { id }, json, header: {} }),
              );
            })
          }
        />
      )}
      <Notice problem={problem.value} />
    </article>
  );
}

type Cast = (hub: string, vote: "yes" | "no", reason: string) => void;

function Vote({ hubs, cast }: { hubs: readonly string[]; cast: Cast }) {
  const submit = (event: SubmitEvent): void => {
    event.preventDefault();
    const given = new FormData(event.currentTarget as HTMLFormElement, event.submitter);
    cast(String(given.get("hub")), given.get("vote") === "yes" ? "yes" : "no", String(given.get("reason")).trim());
  };
  return (
    <form class="row" onSubmit={submit}>
      <label>
        Vote as
        <select name="hub">
          {hubs.map((hub) => (
            <option key={hub}>{hub}</option>
          ))}
        </select>
      </label>
      <label class="grows">
        Reason
        <input name="reason" maxLength={256} autocomplete="off" />
      </label>
      <button type="submit" name="vote" value="yes" class="main">
        Yes
      </button>
      <button type="submit" name="vote" value="no">
        No
      </button>
    </form>
  );
}
