/** The address bar: which view is shown, and with what. Every link can be sent to a colleague. */
import { signal } from "@preact/signals";
import { BASE_PATH } from "./base-path.ts";

const BASE = `${BASE_PATH}/console/`;

interface Place {
  readonly view: string;
  readonly query: URLSearchParams;
}

export const place = signal(read());

function read(): Place {
  const view = location.pathname.slice(BASE.length);
  return { view, query: new URLSearchParams(location.search) };
}

type Query = Readonly<Record<string, string | null>>;

export function linkTo(view: string, query: Query = {}): string {
  const said = Object.entries(query).filter((entry): entry is [string, string] => entry[1] !== null && entry[1] !== "");
  return BASE + view + (said.length > 0 ? `?${new URLSearchParams(said)}` : "");
}

export function go(href: string): void {
  if (href !== location.pathname + location.search) history.pushState(null, "", href);
  place.value = read();
}

/** One value of the view's state; null when the address does not have it. */
export function said(name: string): string | null {
  return place.value.query.get(name);
}

/** Changes the view's state. What is null is taken out; `step`: Back returns to what was before. */
export function say(changes: Query, { step = false } = {}): void {
  const { view, query } = place.peek();
  const href = linkTo(view, { ...Object.fromEntries(query), ...changes });
  if (step) return go(href);
  history.replaceState(null, "", href);
  place.value = read();
}

/** Links within the console change the view, and load nothing. */
export function followAddress(): void {
  addEventListener("popstate", () => {
    place.value = read();
  });
  document.addEventListener("click", (event) => {
    const link = event.target instanceof Element ? event.target.closest("a") : null;
    const isPlain = event.button === 0 && !(event.metaKey || event.ctrlKey || event.shiftKey || event.altKey);
    if (!link || !isPlain || event.defaultPrevented || link.target !== "") return;
    // A fragment is a place on the page, to which the browser leads by itself.
    if (link.origin !== location.origin || !link.pathname.startsWith(BASE) || link.hash !== "") return;
    event.preventDefault();
    go(link.pathname + link.search);
  });
}
