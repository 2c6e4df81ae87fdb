import type { ComponentChildren, VNode } from "preact";
import { useId, useLayoutEffect, useRef } from "preact/hooks";

interface DialogProps {
  readonly title: string;
  readonly onClose: () => void;
  readonly onSubmit?: (given: FormData, close: () => void) => void;
  readonly children: ComponentChildren;
}

/** A modal form, which is open for as long as it is mounted. */
export function Dialog({ title, onClose, onSubmit, children }: DialogProps): VNode {
  const dialog = useRef<HTMLDialogElement>(null);
  const titleId = useId();
  useLayoutEffect(() => dialog.current?.showModal(), []);
  const submit = (event: SubmitEvent): void => {
    event.preventDefault();
    onSubmit?.(new FormData(event.currentTarget as HTMLFormElement), () => dialog.current?.close());
  };
  return (
    <dialog ref={dialog} aria-labelledby={titleId} class="confirmation" onClose={onClose}>
      <form onSubmit={submit}>
        <h2 id={titleId}>{title}</h2>
        {children}
      </form>
    </dialog>
  );
}

/** `isFocused` is for a button that replaces the one that had the focus. */
export function CloseDialog({ isFocused, children }: { isFocused?: true; children: ComponentChildren }): VNode {
  const button = useRef<HTMLButtonElement>(null);
  useLayoutEffect(() => {
    if (isFocused) button.current?.focus();
  }, [isFocused]);
  return (
    <button ref={button} type="button" onClick={() => button.current?.closest("dialog")?.close()}>
      {children}
    </button>
  );
}
