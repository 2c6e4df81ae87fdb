/** Charges outgoing calls to the current invocation, and passes their depth to the callee. */
import { clampClock } from "./clock.ts";
import { leaveObject, reachObject } from "./conditions.ts";
import { currentInvocation, scopes } from "./invocation.ts";
import { enforcementOf, LIMITS } from "./limits.ts";
import { cached, proxied, type Send } from "./network.ts";

/** As on Cloudflare, this header counts the invocations that the chain has left. */
export const CHAIN_HEADER = "cf-ew-via";

type Network = Pick<Fetcher, "fetch" | "connect">;

export interface Bindings {
  readonly HUB: DurableObjectNamespace;
  readonly CLUSTERS?: Network;
  /** JSON of an `Enforcement`. */
  readonly PLATFORM: string;
}

/** An RPC call has no header for the call depth, so every call goes through `invoke`, which takes it as an argument. */
export interface Invokable {
  invoke(depth: number, method: string, args: unknown[]): Promise<unknown>;
}

/** Returns the depth of the invocation that handles the request. */
export function depthOf({ headers }: Request): number {
  const left = Number(headers.get(CHAIN_HEADER) ?? LIMITS.call_depth);
  return Number.isInteger(left) ? Math.max(1, LIMITS.call_depth - left + 1) : 1;
}

function withDepth(request: Request, depth: number): Request {
  request.headers.set(CHAIN_HEADER, String(LIMITS.call_depth - depth + 1));
  return request;
}

/** Known from the first event on, because variables are not available before. */
let hasNetwork = false;

export function limitGlobals(): void {
  const send: Send = globalThis.fetch.bind(globalThis);
  const throughNetwork = cached(proxied(send));
  // Pass the call depth on and let the receiver enforce the limit, which applies only if the receiver is a Worker.
  globalThis.fetch = async (input: RequestInfo | URL, init?: RequestInit): Promise<Response> => {
    const invocation = currentInvocation();
    return invocation.connect(
      withDepth(new Request(input, init), invocation.depth + 1),
      hasNetwork ? throughNetwork : send,
    );
  };

  // The runtime does not carry the scope into a socket's listeners, from which hubs dial.
  const { addEventListener } = EventTarget.prototype;
  function addScopedListener(this: WebSocket, type: string, listener: (event: Event) => void, options?: object): void {
    const scope = scopes.getStore();
    addEventListener.call(this, type, scope ? (event) => scopes.run(scope, listener, event) : listener, options);
  }
  Object.assign(WebSocket.prototype, { addEventListener: addScopedListener });
}

/** The Worker keys its caches by the identity of `env`. */
const limited = new WeakMap<Bindings, Bindings>();

export function limitBindings(env: Bindings): Bindings {
  let bindings = limited.get(env);
  if (!bindings) {
    const { HUB, CLUSTERS } = env;
    if (!hasNetwork && enforcementOf(env).hasNetwork) clampClock();
    ({ hasNetwork } = enforcementOf(env));
    bindings = { ...env, HUB: limitNamespace(HUB), ...(CLUSTERS && { CLUSTERS: limitNetwork(CLUSTERS) }) };
    limited.set(env, bindings);
  }
  return bindings;
}

/** It has no cache, because a Worker sends its settings for the cache only with the global `fetch`. */
function limitNetwork(network: Network): Network {
  const send: Send = (request) => network.fetch(request);
  return {
    connect: (address, options) => network.connect(address, options),
    fetch: async (input, init) =>
      currentInvocation().connect(new Request(input, init), hasNetwork ? proxied(send) : send),
  };
}

/** Offers only the methods that the Worker uses, so that a new one fails instead of escaping the limits. */
function limitNamespace(namespace: DurableObjectNamespace, prefix = ""): DurableObjectNamespace {
  const methods: Pick<DurableObjectNamespace, "idFromName" | "jurisdiction" | "get"> = {
    idFromName: (name) => namespace.idFromName(prefix + name),
    // workerd has no jurisdictions. On Cloudflare, the same name gives another object in each.
    jurisdiction: (name) => limitNamespace(namespace, `${name}:`),
    get: (id, options) => new Proxy(namespace.get(id, options), STUB),
  };
  return methods as DurableObjectNamespace;
}

const STUB: ProxyHandler<DurableObjectStub> = {
  get(stub, property) {
    if (property === "id" || property === "name") return stub[property];
    if (typeof property === "symbol" || property === "then") return undefined;
    if (property === "fetch") {
      return async (input: RequestInfo, init?: RequestInit): Promise<Response> => {
        const request = new Request(input, init);
        const depth = currentInvocation().descend(request);
        if (hasNetwork) await reachObject();
        return stub.fetch(withDepth(request, depth));
      };
    }
    return async (...args: unknown[]): Promise<unknown> => {
      const depth = currentInvocation().descend(`${stub.name}.${property}()`);
      if (hasNetwork) await reachObject();
      const answer = (stub as unknown as Invokable).invoke(depth, property, args);
      return hasNetwork ? answer.then(leaveObject) : answer;
    };
  },
};
