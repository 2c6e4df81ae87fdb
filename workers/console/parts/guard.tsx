/** The question before a change that loses something. The rules of the commands decide what is lost. */
import { useSignal } from "@preact/signals";
import type { VNode } from "preact";

const MOST_SHOWN = 8;

interface Guard {
  /** Lists the losses, and asks the user to accept them. Null if there are none. */
  readonly question: VNode | null;
  /** True if there are losses, and the user has accepted exactly these. */
  readonly isAccepted: boolean;
  /** True while the change must not be made. */
  readonly isBlocking: boolean;
  /** The class of the button that makes the change. */
  readonly look: "main" | "danger";
}

export function useGuard(losses: readonly string[]): Guard {
  const accepted = useSignal<string | null>(null);
  if (losses.length === 0) {
    if (accepted.peek() !== null) accepted.value = null;
    return { question: null, isAccepted: false, isBlocking: false, look: "main" };
  }
  const all = losses.join("\n");
  const isAccepted = accepted.value === all;
  const question = (
    <div class="notice losses">
      <div role="alert">
        <strong>This change would cause a loss</strong>
        <ul>
          {losses.slice(0, MOST_SHOWN).map((loss) => (
            <li key={loss}>{loss}</li>
          ))}
          {losses.length > MOST_SHOWN && <li>and {losses.length - MOST_SHOWN} more</li>}
        </ul>
      </div>
      <label>
        <input
          type="checkbox"
          checked={isAccepted}
          onChange={(event) => {
            accepted.value = event.currentTarget.checked ? all : null;
          }}
        />
        I accept this loss
      </label>
    </div>
  );
  return { question, isAccepted, isBlocking: !isAccepted, look: "danger" };
}
