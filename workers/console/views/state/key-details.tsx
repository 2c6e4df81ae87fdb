/** The detail panel of a key, with an editor for authorised users. */
import { useSignal } from "@preact/signals";
import { setQuery } from "../../address.ts";
import { useLive } from "../../live.ts";
import { useAttempt } from "../../parts/attempt.ts";
import { Empty } from "../../parts/empty.tsx";
import { Facts } from "../../parts/facts.tsx";
import { useGuard } from "../../parts/guard.tsx";
import { jsonOf, pretty } from "../../parts/json.ts";
import { Notice } from "../../parts/notice.tsx";
import { Panel } from "../../parts/panel.tsx";
import { Value } from "../../parts/value.tsx";
import { Waiting } from "../../parts/waiting.tsx";
import { mayWrite } from "../../session.ts";
import { flagIn } from "./flag.ts";
import { deleteKey, isStale, type KeyNow, putKey, readKey, type Source, typeLosses } from "./keys.ts";
import { LeaseDetails } from "./leases.tsx";
import { Switch } from "./switch.tsx";

export function KeyDetails({ name, source }: { name: string; source: Source }) {
  const { group, consistency } = source;
  const isEventual = consistency === "eventual";
  const { data, at, problem } = useLive(`key ${group} ${name} ${isEventual}`, () => readKey(name, source));
  return (
    <Panel
      title={name}
      aside={
        <button type="button" class="quiet" onClick={() => setQuery({ key: null })}>
          Close
        </button>
      }
    >
      <Notice problem={problem} />
      {at === null && !problem && <Waiting />}
      {at !== null && !data && <Empty title="Key not found">It was deleted, or never written.</Empty>}
      {data && (
        <>
          <Facts
            facts={
              isEventual
                ? { Type: data.type }
                : {
                    Version: data.version,
                    Revision: data.revision,
                    Scope: data.group,
                    Lease: data.lease,
                    "Fencing token": data.lease && data.fencing_token,
                  }
            }
          />
          <Switch of={data} source={source}>
            {(data.siblings ?? [data.value]).map((value) => (
              <Value key={pretty(value)} of={value} />
            ))}
          </Switch>
          {typeof data.value === "string" && flagIn(data.value) && (
            <p class="hint">
              This is a text. <code>state.flag</code> reads it as a boolean if its fallback is one.
            </p>
          )}
          {consistency === "stale" && <p class="hint">This value may be out of date, and writes fail.</p>}
          {mayWrite(name) && <Change of={data} group={group} isEventual={isEventual} />}
          {data.lease && consistency === "linearizable" && (
            <section class="lease" aria-label="Lease">
              <h3>Lease</h3>
              <LeaseDetails id={data.lease} group={group} />
            </section>
          )}
        </>
      )}
    </Panel>
  );
}

/** An edit and its base version, which is used for compare-and-set. */
interface Draft {
  readonly text: string;
  readonly version: number;
}

function Change({ of, group, isEventual }: { of: KeyNow; group: string; isEventual: boolean }) {
  const { attempt, problem } = useAttempt();
  const draft = useSignal<Draft | null>(null);
  const isSure = useSignal(false);
  const losses = useSignal<readonly string[]>([]);
  const guard = useGuard(losses.value);
  const edit = (next: Draft | null): void => {
    draft.value = next;
    losses.value = [];
  };
  const save = (event: SubmitEvent): void => {
    event.preventDefault();
    const { text, version } = draft.value as Draft;
    void attempt(async () => {
      const value = jsonOf(text);
      if (!guard.isAccepted) losses.value = typeLosses(of, value);
      if (losses.value.length > 0 && !guard.isAccepted) return;
      await putKey(of.key, group, value, version);
      edit(null);
    });
  };
  if (draft.value) {
    const { text, version } = draft.value;
    const newest = Number(of.version);
    return (
      <form class="change" onSubmit={save}>
        <label>
          New value (JSON or text)
          <textarea
            rows={5}
            spellcheck={false}
            required
            value={text}
            onInput={(event) => edit({ text: event.currentTarget.value, version })}
          />
        </label>
        {version !== newest && (
          <p class="hint" role="status">
            The key changed while you were editing. Its current value is shown above.{" "}
            <button type="button" onClick={() => edit({ text, version: newest })}>
              Keep my edit
            </button>
          </p>
        )}
        {guard.question}
        <div class="row">
          <button type="submit" class={guard.look} disabled={guard.isBlocking}>
            Overwrite version {version}
          </button>
          <button type="button" onClick={() => edit(null)}>
            Cancel
          </button>
        </div>
        {!isStale(problem.value) && <Notice problem={problem.value} />}
      </form>
    );
  }
  return (
    <div class="change">
      <div class="row">
        {!isEventual && (
          <button type="button" onClick={() => edit({ text: pretty(of.value), version: Number(of.version) })}>
            Edit …
          </button>
        )}
        {isSure.value ? (
          <button
            type="button"
            class="danger"
            onClick={() => {
              isSure.value = false;
              void attempt(() => deleteKey(of.key, group, isEventual ? null : Number(of.version)));
            }}
          >
            Yes, delete {of.key}
          </button>
        ) : (
          <button
            type="button"
            onClick={() => {
              isSure.value = true;
            }}
          >
            Delete …
          </button>
        )}
      </div>
      <Notice problem={problem.value} />
    </div>
  );
}
