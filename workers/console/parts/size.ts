import { type Signal, useSignal } from "@preact/signals";
import type { RefObject } from "preact";
import { useLayoutEffect, useRef } from "preact/hooks";

/** Tracks an element's size in pixels. The size is null until the element is laid out. */
export function useSize<E extends Element>(): [RefObject<E | null>, Signal<{ width: number; height: number } | null>] {
  const element = useRef<E>(null);
  const size = useSignal<{ width: number; height: number } | null>(null);
  useLayoutEffect(() => {
    if (!element.current) return;
    const observer = new ResizeObserver(([entry]) => {
      const { width, height } = entry?.contentRect ?? { width: 0, height: 0 };
      if (width > 0 && height > 0) size.value = { width: Math.round(width), height: Math.round(height) };
    });
    observer.observe(element.current);
    return () => observer.disconnect();
  }, []);
  return [element, size];
}
