/** The events view: live changes of hubs, clusters and keys, and the audit log. */
import { useSignal } from "@preact/signals";
import { useMemo } from "preact/hooks";
import { describeReach } from "../../../../hub-core/base/telemetry/audit-reach.ts";
import { linkTo, queryParam, setQuery } from "../../address.ts";
import { changes } from "../../event-history.ts";
import { useShortcut } from "../../keys.ts";
import { useLive } from "../../live.ts";
import { Badge } from "../../parts/badge.tsx";
import { Choice } from "../../parts/choice.tsx";
import { Empty } from "../../parts/empty.tsx";
import { Notice } from "../../parts/notice.tsx";
import { Panel } from "../../parts/panel.tsx";
import { withClockTimes } from "../../parts/wording.ts";
import { may } from "../../session.ts";
import { auditFeed } from "./audit-feed.ts";
import { type EventRow, KINDS, ofAudit, ofChange } from "./event-rows.ts";
import "./events.css";

const MOST = 200;

export default function EventsView() {
  const isAdmin = may("admin");
  // A token that is limited to namespaces receives no key events.
  const hears = { hubs: true, clusters: true, keys: may("viewer"), audit: isAdmin };
  const kind = queryParam("kind");
  const text = queryParam("with") ?? "";
  const onlyAdministrative = kind === "audit" && queryParam("only") === "administrative";
  const feed = useMemo(() => auditFeed(onlyAdministrative), [onlyAdministrative]);
  const { data, problem } = useLive(`audit ${isAdmin} ${onlyAdministrative}`, async () => (isAdmin ? feed() : null));
  const all = [...changes.value.map(ofChange), ...(data?.entries ?? []).map(ofAudit)].sort((a, b) => b.at - a.at);
  const frozen = useSignal<readonly EventRow[] | null>(null);
  const isPaused = frozen.value !== null;
  const pause = (): void => {
    frozen.value = isPaused ? null : all;
  };
  useShortcut("p", "Pause or resume events", () => document.getElementById("pause")?.click());
  const wanted = (frozen.value ?? all).filter((one) => (kind === null || one.kind === kind) && matches(one, text));
  return (
    <Panel
      title={isPaused ? "Paused" : "Live"}
      aside={
        <button id="pause" type="button" onClick={pause}>
          {isPaused ? "Resume" : "Pause"}
        </button>
      }
    >
      <Notice problem={problem} />
      <div class="row">
        <Choice
          title="Event type"
          chosen={kind}
          options={{
            all: null,
            ...Object.fromEntries(KINDS.filter((one) => hears[one]).map((one) => [one, one])),
          }}
          choose={(one) => setQuery({ kind: one })}
        />
        {isAdmin && kind === "audit" && (
          <Choice
            title="Changes"
            chosen={queryParam("only")}
            options={{ "all changes": null, administrative: "administrative" }}
            choose={(only) => setQuery({ only })}
          />
        )}
        <label class="grows">
          Search
          <input type="search" value={text} onInput={(event) => setQuery({ with: event.currentTarget.value })} />
        </label>
      </div>
      {data && (kind === null || kind === "audit") && (
        <p class="dim reach">
          {withClockTimes(describeReach(data.reach, !onlyAdministrative).join(" "))}
          {data.next_cursor !== null && " This view shows only the latest entries. Use mpreg audit to search all."}
        </p>
      )}
      {wanted.length === 0 && <Empty title="No matching events">New events appear here automatically.</Empty>}
      <ol class="events">
        {wanted.slice(0, MOST).map((one) => (
          <Event key={one.id} of={one} />
        ))}
      </ol>
    </Panel>
  );
}

function matches({ name, what, was, now, why }: EventRow, text: string): boolean {
  return `${name} ${what} ${was ?? ""} ${now ?? ""} ${why}`.toLowerCase().includes(text.toLowerCase());
}

function Event({ of: { kind, at, name, what, was, now, why, href } }: { of: EventRow }) {
  const moment = new Date(at);
  const isToday = moment.toDateString() === new Date().toDateString();
  return (
    <li>
      <time dateTime={moment.toISOString()} title={moment.toLocaleString()}>
        {isToday ? moment.toTimeString().slice(0, 8) : moment.toLocaleDateString()}
      </time>
      <span class="kind">{kind}</span>
      <span class="what">
        <a href={linkTo(...href)}>{name}</a> {what}{" "}
        {was !== null && (
          <>
            <Word kind={kind} text={was} /> <span aria-hidden="true">→</span> <span class="unseen">to</span>{" "}
          </>
        )}
        {now !== null && <Word kind={kind} text={now} />} {why !== "" && <span class="dim">{why}</span>}
      </span>
    </li>
  );
}

function Word({ kind, text }: { kind: EventRow["kind"]; text: string }) {
  return kind === "keys" ? <code class="short">{text}</code> : <Badge state={text} />;
}
