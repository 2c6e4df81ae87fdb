/** Keyboard shortcuts. `g` and a letter opens a view, and views can register their own keys. */
import { signal } from "@preact/signals";
import { useEffect, useRef } from "preact/hooks";
import { go, linkTo } from "./address.ts";
import { VIEWS } from "./views.ts";

export interface Shortcut {
  readonly key: string;
  readonly does: string;
  readonly act: () => void;
}

export const shortcuts = signal<readonly Shortcut[]>([]);

/** Registers a shortcut while the component is mounted. `?` lists it. */
export function useShortcut(key: string, does: string, act: () => void): void {
  const latest = useRef(act);
  latest.current = act;
  useEffect(() => {
    const shortcut = { key, does, act: () => latest.current() };
    shortcuts.value = [...shortcuts.peek(), shortcut];
    return () => {
      shortcuts.value = shortcuts.peek().filter((other) => other !== shortcut);
    };
  }, [key, does]);
}

const CHORD_MS = 1_500;

export function followKeys(): void {
  let chordUntil = 0;
  document.addEventListener("keydown", (event) => {
    if (event.ctrlKey || event.metaKey || event.altKey || isTyping(event.target)) return;
    const view = event.timeStamp < chordUntil ? VIEWS.find(({ key }) => key === event.key) : undefined;
    chordUntil = event.key === "g" ? event.timeStamp + CHORD_MS : 0;
    const shortcut = shortcuts.peek().findLast(({ key }) => key === event.key);
    if (!view && !shortcut) return;
    event.preventDefault();
    if (view) go(linkTo(view.path));
    else shortcut?.act();
  });
}

function isTyping(target: EventTarget | null): boolean {
  return target instanceof HTMLElement && target.closest("input, textarea, select, [contenteditable], dialog") !== null;
}
