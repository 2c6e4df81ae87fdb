import type { ComponentChildren } from "preact";
import { useAttempt } from "./attempt.ts";
import { Notice } from "./notice.tsx";

interface ActionProps {
  readonly does: () => Promise<unknown>;
  /** Styles the button as the view's primary action. */
  readonly isMain?: boolean;
  readonly children: ComponentChildren;
}

/** A button that performs a write. It is disabled while waiting, shows errors and refreshes the view. */
export function Action({ does, isMain, children }: ActionProps) {
  const { attempt, isBusy, problem } = useAttempt();
  return (
    <>
      <button
        type="button"
        class={isMain ? "main" : undefined}
        disabled={isBusy.value}
        onClick={() => void attempt(does)}
      >
        {children}
      </button>
      <Notice problem={problem.value} />
    </>
  );
}
