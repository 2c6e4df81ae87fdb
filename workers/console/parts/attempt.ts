import { type Signal, useSignal } from "@preact/signals";
import type { ProblemBody } from "../../edge/filters/http/index.ts";
import { troubleOf } from "../api.ts";
import { refreshShown } from "../live.ts";

interface Attempts {
  /** Runs the write and refreshes the view. Ignored while busy, so a double click has no effect. */
  readonly attempt: (act: () => Promise<unknown>) => Promise<void>;
  readonly isBusy: Signal<boolean>;
  /** The error of the last attempt. */
  readonly problem: Signal<ProblemBody | null>;
}

/** Tracks the busy and error state of a write. */
export function useAttempt(): Attempts {
  const isBusy = useSignal(false);
  const problem = useSignal<ProblemBody | null>(null);
  const attempt = async (act: () => Promise<unknown>): Promise<void> => {
    if (isBusy.value) return;
    isBusy.value = true;
    try {
      await act();
      problem.value = null;
    } catch (error) {
      problem.value = troubleOf(error);
    } finally {
      isBusy.value = false;
      refreshShown();
    }
  };
  return { attempt, isBusy, problem };
}
