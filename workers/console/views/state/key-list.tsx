/** The keys of one scope, or the eventual keys. Each list loads on its own, so a lost region delays no other list. */
import type { VNode } from "preact";
import { linkTo, place, queryParam, setQuery } from "../../address.ts";
import { answer, api } from "../../api.ts";
import { useLive } from "../../live.ts";
import { Badge } from "../../parts/badge.tsx";
import { shown } from "../../parts/json.ts";
import { Notice } from "../../parts/notice.tsx";
import { type Column, Table } from "../../parts/table.tsx";
import { Waiting } from "../../parts/waiting.tsx";
import { type KeyNow, type Source, scopeOf } from "./keys.ts";
import { Switch } from "./switch.tsx";

export function KeyList({ source, prefix }: { source: Source; prefix: string }): VNode {
  const { group, consistency } = source;
  const isEventual = consistency === "eventual";
  const cursor = isEventual || group === (queryParam("only") ?? "global") ? queryParam("after") : null;
  const query = { prefix, consistency, scope: scopeOf(group), limit: "100", ...(cursor && { cursor }) };
  const { data, problem } = useLive(`keys ${JSON.stringify(query)}`, () => answer(api.state.$get({ query })));
  const keys = (data?.keys ?? []) as unknown as readonly KeyNow[];
  const nextPage = (): void =>
    setQuery({ after: data?.next_cursor ?? null, only: isEventual ? null : group }, { step: true });
  return (
    <>
      <Notice problem={problem} />
      {!data && !problem && <Waiting />}
      {keys.length > 0 && (
        <Table
          caption={isEventual ? "Eventual keys" : `Keys of ${group}`}
          rows={keys}
          keyOf={({ key }) => key}
          isSelected={({ key }) => key === queryParam("key") && group === (queryParam("scope") ?? "global")}
          columns={columns(
            source,
            keys.some(({ lease }) => lease),
          )}
        />
      )}
      {data && keys.length === 0 && <p class="hint">{prefix === "" ? "No keys." : "No keys with this prefix."}</p>}
      {data?.next_cursor && (
        <button type="button" onClick={nextPage}>
          Next 100
        </button>
      )}
    </>
  );
}

export function KeyLink({ name, scope }: { name: string; scope: string }): VNode {
  return <a href={linkTo("state", { ...Object.fromEntries(place.value.query), scope, key: name })}>{name}</a>;
}

function columns(source: Source, hasLeases: boolean): Column<KeyNow>[] {
  const scope = source.group;
  const isEventual = source.consistency === "eventual";
  return [
    { title: "Key", cell: ({ key }) => <KeyLink name={key} scope={scope} /> },
    {
      title: "Value",
      cell: (key) =>
        key.siblings ? (
          <Badge state={`${key.siblings.length} concurrent values`} tone="doubtful" />
        ) : (
          <Switch of={key} source={source}>
            <code class="short">{shown(key.value)}</code>
          </Switch>
        ),
    },
    ...(hasLeases ? [{ title: "Lease", cell: ({ lease }: KeyNow) => lease }] : []),
    { title: isEventual ? "Type" : "Version", isNumber: !isEventual, cell: ({ type, version }) => type ?? version },
  ];
}
