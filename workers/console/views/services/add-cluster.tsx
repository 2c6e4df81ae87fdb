/** The dialog that registers a cluster, and then shows the result of its first check. */
import { useSignal } from "@preact/signals";
import type { VNode } from "preact";
import { useEffect, useId, useRef } from "preact/hooks";
import type { ClusterTotals } from "../../../../hub-core/catalog/registry/requests/answers.ts";
import { answer, api } from "../../api.ts";
import { useAttempt } from "../../parts/attempt.ts";
import { CloseDialog, Dialog } from "../../parts/dialog.tsx";
import { useGuard } from "../../parts/guard.tsx";
import { Notice } from "../../parts/notice.tsx";
import { session } from "../../session.ts";
import { type Added, FirstCheck } from "./first-check.tsx";
import { clusterWith, type Fields, lossesOf, registrationOf } from "./registration.ts";

const FIELDS: Readonly<Record<keyof Fields, { label: string; hint: string; isRequired?: true }>> = {
  id: { label: "Id", hint: "A new name, such as checkout-dublin", isRequired: true },
  service: { label: "Service", hint: "checkout, or checkout@2.1.0", isRequired: true },
  namespace: { label: "Namespace", hint: "Without one, it is default" },
  place: { label: "Place", hint: "A city, an airport or a cloud region" },
  endpoint: { label: "Endpoint", hint: "The URL of the copy. Separate several with spaces", isRequired: true },
  check: { label: "Check", hint: "A path from the root, such as /health, or a URL" },
};

interface AddClusterProps {
  readonly service: string | null;
  readonly namespace: string | null;
  readonly known: ClusterTotals["services"];
  readonly onClose: () => void;
}

export function AddCluster({ service, namespace, known, onClose }: AddClusterProps): VNode {
  const typed = useSignal<Partial<Fields>>({ ...(service && { service }), ...(namespace && { namespace }) });
  const losses = useSignal<readonly string[]>([]);
  const added = useSignal<Added | null>(null);
  const guard = useGuard(losses.value);
  const { attempt, isBusy, problem } = useAttempt();
  const hintId = useId();
  const buttons = useRef<HTMLDivElement>(null);
  // On a phone, a refusal or a loss would appear below the visible part of the dialog.
  useEffect(() => {
    if (problem.value || losses.value.length > 0) buttons.current?.scrollIntoView({ block: "nearest" });
  }, [problem.value, losses.value]);
  const usual = usualNamespace(typed.value.service ?? "", known);
  const fields: Fields = { id: "", service: "", namespace: usual, place: "", endpoint: "", check: "", ...typed.value };
  const add = async (): Promise<void> => {
    const json = registrationOf(fields);
    const before = guard.isAccepted ? null : await clusterWith(json.id);
    // The edge refuses to replace a declared cluster, and says why.
    if (before && !before.declared) {
      losses.value = await lossesOf(before, json);
      return;
    }
    const sentAt = performance.now();
    const { cluster_id: id, hub_id: hub } = await answer(api.clusters.$post({ header: {}, json }));
    added.value = { id, hub, sentAt, hasPlace: fields.place.trim() !== "" };
  };
  if (added.value)
    return (
      <Dialog title={`${added.value.id} is registered`} onClose={onClose}>
        <FirstCheck {...added.value} />
        <div class="row">
          <CloseDialog isFocused>Close</CloseDialog>
        </div>
      </Dialog>
    );
  return (
    <Dialog title="Add a cluster" onClose={onClose} onSubmit={() => void attempt(add)}>
      <div class="fields">
        {Object.entries(FIELDS).map(([name, { label, hint, isRequired }]) => (
          <div key={name}>
            <label>
              {label}
              <input
                value={fields[name as keyof Fields]}
                required={isRequired}
                readOnly={isBusy.value}
                aria-describedby={hintId + name}
                autocomplete="off"
                autocapitalize="off"
                spellcheck={false}
                onInput={(event) => {
                  typed.value = { ...typed.value, [name]: event.currentTarget.value };
                  losses.value = [];
                }}
              />
            </label>
            <p class="hint" id={hintId + name}>
              {hint}
            </p>
          </div>
        ))}
      </div>
      <Notice problem={problem.value} />
      {guard.question}
      <div class="row" ref={buttons}>
        <CloseDialog>Cancel</CloseDialog>
        <button type="submit" class={guard.look} disabled={isBusy.value || guard.isBlocking}>
          {losses.value.length > 0 ? "Replace" : "Add"}
        </button>
      </div>
    </Dialog>
  );
}

/** Proposes the namespace of the service's other clusters, because a copy in another one would get none of its visitors. */
function usualNamespace(typed: string, known: ClusterTotals["services"]): string {
  const name = /[^\s,@:]+/.exec(typed)?.[0];
  const namesakes = known.filter((one) => one.name === name);
  const namespaces = new Set((namesakes.length > 0 ? namesakes : known).map(({ namespace }) => namespace));
  const [only = ""] = namespaces.size === 1 ? namespaces : (session.value?.namespaces ?? []);
  return only.endsWith("*") ? "" : only;
}
