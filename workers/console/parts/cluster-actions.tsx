/** Takes a cluster out of service, returns it or removes it, after showing which clients would move. */
import { useSignal } from "@preact/signals";
import type { VNode } from "preact";
import { useRef } from "preact/hooks";
import type { Consequences } from "../../../hub-core/services/what-if/index.ts";
import { hubTimeOf } from "../../../lib/last-copy.ts";
import { suppositionOfLoss } from "../../../lib/losses.ts";
import { answer, api, type Cluster, troubleOf } from "../api.ts";
import { lossesWithout } from "../cluster-losses.ts";
import { useLive } from "../live.ts";
import { mayWrite } from "../session.ts";
import { useAttempt } from "./attempt.ts";
import { CloseDialog, Dialog } from "./dialog.tsx";
import { useGuard } from "./guard.tsx";
import { shares } from "./meter.tsx";
import { Notice } from "./notice.tsx";
import { ADDED_LATENCY, Warnings } from "./prediction.tsx";
import { type Column, Table } from "./table.tsx";
import { Waiting } from "./waiting.tsx";

export type ClusterAction = "Drain" | "Undrain" | "Start maintenance" | "End maintenance" | "Remove";

const EFFECTS: Readonly<Record<ClusterAction, string>> = {
  Drain: "The cluster gets no new clients until you undrain it. Requests in flight finish.",
  Undrain: "The cluster's traffic ramps up again, if it passes its check.",
  "Start maintenance": "From now on the cluster gets requests only as a last resort. It returns by itself.",
  "End maintenance": "The open window ends now. If none is open, all planned ones are cancelled.",
  Remove:
    "The cluster leaves the catalog, and its application keeps running. If it has an agent, stop that instead, because the agent registers it again.",
};
const MINUTES: Readonly<Record<string, number>> = { "15 minutes": 15, "1 hour": 60, "4 hours": 240, "24 hours": 1_440 };

export function ClusterActions({ cluster }: { cluster: Cluster }) {
  const chosen = useSignal<ClusterAction | null>(null);
  const choose = (kind: ClusterAction | null): void => {
    chosen.value = kind;
  };
  if (!mayWrite()) return null;
  return (
    <>
      <ClusterButtons cluster={cluster} choose={choose} />
      {chosen.value && <Confirmation kind={chosen.value} cluster={cluster} onClose={() => choose(null)} />}
    </>
  );
}

interface ButtonsProps {
  readonly cluster: Cluster;
  readonly choose: (kind: ClusterAction) => void;
  /** In a list, each button names its cluster for screen readers, and maintenance is left out. */
  readonly isInList?: true;
}

export function ClusterButtons({ cluster, choose, isInList }: ButtonsProps): VNode {
  const kinds: ClusterAction[] = [cluster.draining ? "Undrain" : "Drain"];
  if (!isInList) kinds.push(cluster.maintenance ? "End maintenance" : "Start maintenance");
  // Only its sites file can remove a declared cluster.
  if (!cluster.declared) kinds.push("Remove");
  return (
    <>
      {kinds.map((kind) => (
        <button
          key={kind}
          type="button"
          aria-haspopup="dialog"
          aria-label={isInList && `${kind} ${cluster.cluster_id}`}
          onClick={() => choose(kind)}
        >
          {kind} …
        </button>
      ))}
    </>
  );
}

interface ConfirmationProps {
  readonly kind: ClusterAction;
  readonly cluster: Cluster;
  readonly onClose: () => void;
}

export function Confirmation({ kind, cluster, onClose }: ConfirmationProps): VNode {
  // A key of its own, so that the dialog never shows the preview of an earlier one.
  const key = useRef(`preview ${performance.now()}`).current;
  const preview = useLive(key, () => previewOf(kind, cluster)).data;
  const guard = useGuard(preview?.losses ?? []);
  const { attempt, isBusy, problem } = useAttempt();
  const submit = (given: FormData, close: () => void): void =>
    void attempt(async () => {
      await perform(kind, cluster, Number(given.get("minutes")));
      close();
    });
  const isReady = preview !== null && !guard.isBlocking;
  return (
    <Dialog title={`${kind}: ${cluster.cluster_id}`} onClose={onClose} onSubmit={submit}>
      <p>{EFFECTS[kind]}</p>
      {!preview && <Waiting />}
      {preview?.consequences && <Moves of={preview.consequences} losses={preview.losses} />}
      {preview?.failure && <p class="failing">There is no preview: {preview.failure}</p>}
      {guard.question}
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
        <CloseDialog>Cancel</CloseDialog>
        <button type="submit" class={guard.look} disabled={isBusy.value || !isReady}>
          {kind}
        </button>
      </div>
    </Dialog>
  );
}

interface Preview {
  readonly losses: readonly string[];
  readonly consequences?: Consequences;
  /** Why there are no `consequences`. */
  readonly failure?: string;
}

const returns = (kind: ClusterAction): boolean => kind === "Undrain" || kind === "End maintenance";

async function previewOf(kind: ClusterAction, cluster: Cluster): Promise<Preview> {
  const simulated = simulate(kind, cluster);
  const [losses, result] = await Promise.all([
    returns(kind) ? [] : lossesWithout(cluster, kind === "Remove" ? "for-good" : "for-a-while", simulated),
    simulated.then(
      (consequences) => ({ consequences }),
      (error) => ({ failure: troubleOf(error).detail }),
    ),
  ]);
  return { losses, ...result };
}

function simulate(kind: ClusterAction, cluster: Cluster): Promise<Consequences> {
  if (!returns(kind)) return answer(api.simulate.$post({ json: suppositionOfLoss(cluster) }));
  const { cluster_id, draining, state } = cluster;
  const services = cluster.services.map(({ name }) => name);
  // A cluster that is both drained and in maintenance returns only when both have ended.
  const staysOut = kind === "Undrain" ? state === "maintenance" : draining;
  return answer(api.simulate.$post({ json: { undrain: staysOut ? [] : [cluster_id], services } }));
}

async function perform(kind: ClusterAction, cluster: Cluster, minutes: number): Promise<unknown> {
  const { drain, undrain, maintenance } = api.clusters[":id"];
  const request = { param: { id: cluster.cluster_id }, header: {} };
  switch (kind) {
    case "Drain":
      return answer(drain.$post(request));
    case "Remove":
      return answer(api.clusters[":id"].$delete(request));
    case "Undrain":
      return answer(undrain.$post(request));
    case "End maintenance":
      return answer(maintenance.$delete(request));
    case "Start maintenance": {
      const now = hubTimeOf(cluster);
      const json = { starts_at: new Date(now).toISOString(), ends_at: new Date(now + minutes * 60_000).toISOString() };
      return answer(maintenance.$post({ ...request, json }));
    }
  }
}

function Moves({ of: { moves, warnings }, losses }: { of: Consequences; losses: readonly string[] }) {
  if (moves.length === 0 && warnings.length === 0) return <p class="dim">No clients would move.</p>;
  return (
    <>
      <Warnings of={warnings.filter(({ message }) => !losses.includes(message))} />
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
