/** The strong keys and the leases of every scope, the eventual keys, and conflicting writes. */
import type { VNode } from "preact";
import { queryParam, setQuery } from "../../address.ts";
import { Badge } from "../../parts/badge.tsx";
import { Choice } from "../../parts/choice.tsx";
import { Panel } from "../../parts/panel.tsx";
import { useWrites } from "../../planet.ts";
import { mayWrite, session } from "../../session.ts";
import { type GroupWrites, isFailing } from "../../situation/writes.ts";
import { Conflicts } from "./conflicts.tsx";
import { KeyDetails } from "./key-details.tsx";
import { KeyList } from "./key-list.tsx";
import { EVENTUAL, type Source } from "./keys.ts";
import { LeaseList } from "./leases.tsx";
import { NewKey } from "./new-key.tsx";
import "./state.css";

/** A token that is limited to namespaces may only list keys with their prefix. */
const firstPrefix = (): string => {
  const [first] = session.value?.namespaces ?? [];
  return first === undefined ? "" : first.endsWith("*") ? first.slice(0, -1) : `${first}/`;
};

export default function StateView(): VNode {
  const isEventual = queryParam("consistency") === "eventual";
  const isLeases = !isEventual && queryParam("list") === "leases";
  const prefix = queryParam("prefix") ?? firstPrefix();
  const scopes = useWrites();
  const only = scopes.find(({ group }) => group === queryParam("only"));
  const listed = only ? [only] : scopes;
  const key = queryParam("key");
  const group = queryParam("scope") ?? "global";
  const source = isEventual ? EVENTUAL : sourceOf(group, scopes);
  return (
    <div class="state-view">
      <Panel
        title={isLeases ? "Leases" : "Keys"}
        aside={
          <Choice
            title="List"
            options={{ Strong: null, Eventual: "eventual", Leases: "leases" }}
            chosen={isEventual ? "eventual" : isLeases ? "leases" : null}
            choose={(one) =>
              setQuery({
                consistency: one === "eventual" ? one : null,
                list: one === "leases" ? one : null,
                key: null,
                scope: null,
                after: null,
              })
            }
          />
        }
      >
        <div class="row">
          {!isLeases && (
            <label class="grows">
              Key prefix
              <input
                name="prefix"
                type="search"
                value={prefix}
                autocomplete="off"
                spellcheck={false}
                onInput={(event) => setQuery({ prefix: event.currentTarget.value, after: null })}
              />
            </label>
          )}
          {!isEventual && (
            <label>
              Show
              <select
                value={only?.group ?? ""}
                onChange={(event) => setQuery({ only: event.currentTarget.value, after: null })}
              >
                <option value="">all scopes</option>
                {scopes.map(({ group }) => (
                  <option key={group}>{group}</option>
                ))}
              </select>
            </label>
          )}
        </div>
        {isEventual ? (
          <KeyList source={EVENTUAL} prefix={prefix} />
        ) : (
          listed.map((scope) => <Scope key={scope.group} scope={scope} prefix={prefix} isLeases={isLeases} />)
        )}
        {mayWrite() && !isLeases && (
          <NewKey isEventual={isEventual} prefix={prefix} groups={listed.map(({ group }) => group)} />
        )}
      </Panel>
      {key !== null && <KeyDetails key={`${isEventual} ${group} ${key}`} name={key} source={source} />}
      {isEventual && <Conflicts prefix={prefix} />}
    </div>
  );
}

/**
 * Chooses how to read a group's keys. If the group cannot write, linearizable reads may fail too, so it uses stale
 * reads.
 */
function sourceOf(group: string, scopes: readonly GroupWrites[]): Source {
  const isReadOnly = scopes.some((scope) => scope.group === group && isFailing(scope));
  return { group, consistency: isReadOnly ? "stale" : "linearizable" };
}

function Scope({ scope, prefix, isLeases }: { scope: GroupWrites; prefix: string; isLeases: boolean }): VNode {
  const { group, state } = scope;
  return (
    <section class="scope" aria-label={`Scope ${group}`}>
      <h3>
        {group} {isFailing(scope) && <Badge state={state} tone="bad" />}
      </h3>
      {state === "unreachable" ? (
        <p class="hint">No hub of this scope answers. Its keys cannot be read or written until its hubs return.</p>
      ) : isLeases ? (
        isFailing(scope) ? (
          <p class="hint">Leases cannot be read while writes fail.</p>
        ) : (
          <LeaseList group={group} />
        )
      ) : (
        <>
          {isFailing(scope) && <p class="hint">Writes fail. These values are one hub's copy and may be out of date.</p>}
          <KeyList source={sourceOf(group, [scope])} prefix={prefix} />
        </>
      )}
    </section>
  );
}
