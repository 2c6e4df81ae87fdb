/** The Worker behind `env.FEDERATION`, for tests that run inside the runtime. */
import { WorkerEntrypoint } from "cloudflare:workers";
import { controlsOf, type Setup } from "../controls.ts";
import { failure, interceptFetch, isFailure, REFUSED } from "./connections.ts";

export function federationBinding(setup: Setup): unknown {
  interceptFetch(setup.regions);
  class Federation extends WorkerEntrypoint {
    /** Serves the API as an admin, from the first region that runs. */
    override async fetch(request: Request): Promise<Response> {
      const { pathname, search } = new URL(request.url);
      const headers = new Headers(request.headers);
      headers.set("x-mpreg-authorization", `Bearer ${setup.token}`);
      const body = request.body && (await request.arrayBuffer());
      for (const url of Object.values(setup.regions)) {
        const response = await fetch(url + pathname + search, {
          method: request.method,
          headers,
          body,
          redirect: "manual",
        });
        if (response.status !== REFUSED || !isFailure(response)) return response;
      }
      return failure(REFUSED, "the test has killed all regions");
    }
  }
  // RPC finds methods only on the prototype.
  Object.assign(Federation.prototype, controlsOf(setup));
  return Federation;
}
