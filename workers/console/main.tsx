import { render } from "preact";
import { followAddress, place } from "./address.ts";
import { App } from "./app.tsx";
import { followKeys } from "./keys.ts";
import { startPolling } from "./live.ts";
import { takeTokenFromAddress } from "./session.ts";
import { CALLBACK } from "./sign-in/provider.ts";
import { viewAt } from "./views.ts";
import "./styles/colours.css";
import "./styles/base.css";
import "./styles/frame.css";
import "./styles/parts.css";
import "./styles/forms.css";

// A deployment removes the old script chunks. If one fails to load, reload the page once an edge responds.
addEventListener("vite:preloadError", reloadWhenReachable);

takeTokenFromAddress();
followAddress();
followKeys();
startPolling();
void start();

async function start(): Promise<void> {
  if (place.peek().view === CALLBACK) await (await import("./sign-in/oidc.ts")).complete();
  // Preload the view while the session request is in flight.
  void viewAt(place.peek().view || "map")?.load();
  render(<App />, document.getElementById("page") as HTMLElement);
}

const AGAIN_MS = 2_000;

function reloadWhenReachable(): void {
  setTimeout(async () => {
    const page = await fetch(location.pathname, { cache: "no-store" }).catch(() => null);
    if (page?.ok) location.reload();
    else reloadWhenReachable();
  }, AGAIN_MS);
}
