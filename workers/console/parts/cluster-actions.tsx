/** Takes a cluster out of service or returns it, after showing which clients would move. */
import { useSignal } from "@preact/signals";
import { useEffect, useId, useRef } from "preact/hooks";
import type { Consequences } from "../../../hub-core/services/what-if/index.ts";
import { answer, api, type Cluster } from "../api.ts";
import { useLive } from "../live.ts";
import { mayWrite } from "../session.ts";
import { useAttempt } from "./attempt.ts";
import { shares } from "./meter.tsx";
import { Notice } from "./notice.tsx";
import { ADDED_LATENCY, Warnings } from "./prediction.tsx";
import { type Column, Table } from "./table.tsx";
import { Waiting } from "./waiting.tsx";

type Kind = "Drain" | "Undrain" | "Start maintenance" | "End maintenance";

const EFFECTS: Readonly<Record<Kind, string>> = {
  Drain: "The cluster gets no new clients until you undrain it. Requests in flight finish.",
  Undrain: "The cluster's traffic ramps up again, if it passes its check.",
  "Start maintenance": "From now on the cluster gets requests only as a last resort. It returns by itself.",
  "End maintenance": "The open window ends now. If none is open, all planned ones are cancelled.",
};
const MINUTES: Readonly<Record<string, number>> = { "15 minutes": 15, "1 hour": 60, "4 hours": 240, "24 hours": 1_440 };

export function ClusterActions({ cluster }: { cluster: Cluster }) {
  const chosen = useSignal<Kind | null>(null);
  const choose = (kind: Kind | null): void => {
    chosen.value = kind;
  };
  if (!mayWrite()) return null;
  const kinds: Kind[] = [
    cluster.draining ? "Undrain" : "Drain",
    cluster.maintenance ? "End maintenance" : "Start maintenance",
  ];
  return (
    <>
      {kinds.map((kind) => (
        <button key={kind} type="button" aria-haspopup="dialog" onClick={() => choose(kind)}>
          {kind} …
        </button>
      ))}
      {chosen.value && <Confirmation kind={chosen.value} cluster={cluster} onClose={() => choose(null)} />}
    </>
  );
}

function Confirmation({ kind, cluster, onClose }: { kind: Kind; cluster: Cluster; onClose: () => void }) {
  const dialog = useRef<HTMLDialogElement>(null);
  const titleId = useId();
  // A key of its own, so that the dialog never shows the preview of an earlier one.
  const key = useRef(`preview ${performance.now()}`).current;
  const preview = useLive(key, () => simulate(kind, cluster));
  const { attempt, isBusy, problem } = useAttempt();
  useEffect(() => dialog.current?.showModal(), []);
  const submit = (event: SubmitEvent): void => {
    event.preventDefault();
    const minutes = Number(new FormData(event.currentTarget as HTMLFormElement).get("minutes"));
    void attempt(async () => {
      await perform(kind, cluster, minutes);
      dialog.current?.close();
    });
  };
  return (
    <dialog ref={dialog} aria-labelledby={titleId} class="confirmation" onClose={onClose}>
      <form onSubmit={submit}>
        <h2 id={titleId}>
          {kind}: {cluster.cluster_id}
        </h2>
        <p>{EFFECTS[kind]}</p>
        {preview.data ? <Moves of={preview.data} /> : !preview.problem && <Waiting />}
        {!preview.data && preview.problem && <p class="failing">There is no preview: {preview.problem.detail}</p>}
        <Notice problem={problem.value} />
        <div class="row">
          {kind === "Start maintenance" && (
            <label>
              Duration
              <select name="minutes">
                {Object.entries(MINUTES).map(([name, minutes]) => (
                  <option key={name} value={minutes}>
                    {name}
                  </option>
                ))}
              </select>
            </label>
          )}
          <button type="button" onClick={() => dialog.current?.close()}>
            Cancel
          </button>
          <button type="submit" class="main" disabled={isBusy.value || !(preview.data || preview.problem)}>
            {kind}
          </button>
        </div>
      </form>
    </dialog>
  );
}

function simulate(kind: Kind, { cluster_id, draining, state, services: offered }: Cluster): Promise<Consequences> {
  const services = offered.map(({ name }) => name);
  if (kind === "Drain" || kind === "Start maintenance")
    return answer(api.simulate.$post({ json: { drain: [cluster_id], services } }));
  // A cluster that is both drained and in maintenance returns only when both have ended.
  const staysOut = kind === "Undrain" ? state === "maintenance" : draining;
  return answer(api.simulate.$post({ json: { undrain: staysOut ? [] : [cluster_id], services } }));
}

async function perform(kind: Kind, cluster: Cluster, minutes: number): Promise<unknown> {
  const { drain, undrain, maintenance } = api.clusters[":id"];
  const request = { param: { id: cluster.cluster_id }, header: {} };
  switch (kind) {
    case "Drain":
      return answer(drain.$post(request));
    case "Undrain":
      return answer(undrain.$post(request));
    case "End maintenance":
      return answer(maintenance.$delete(request));
    case "Start maintenance": {
      // This is the hub's time, because the browser's clock may be wrong.
      const now = Date.parse(cluster.updated_at) + cluster.age_ms;
      const json = { starts_at: new Date(now).toISOString(), ends_at: new Date(now + minutes * 60_000).toISOString() };
      return answer(maintenance.$post({ ...request, json }));
    }
  }
}

function Moves({ of: { moves, warnings } }: { of: Consequences }) {
  if (moves.length === 0 && warnings.length === 0) return <p class="dim">No clients would move.</p>;
  return (
    <>
      <Warnings of={warnings} />
      <Table
        caption="Clients that would move"
        most={8}
        columns={MOVES}
        rows={moves}
        keyOf={({ from, service }) => `${from} ${service}`}
      />
    </>
  );
}

const MOVES: readonly Column<Consequences["moves"][number]>[] = [
  { title: "Clients", cell: ({ service, from }) => `${service} near ${from}` },
  { title: "Would go to", cell: ({ after }) => shares(after) || <strong class="failing">none</strong> },
  { title: "Instead of", cell: ({ before }) => shares(before) || "none" },
  ADDED_LATENCY,
];
