/** Finds the `vpc_networks` binding through which a Worker reaches an address. Checks and requests both use it. */
import { addressesByBinding, overlap } from "../../hub-core/base/network/network-addresses.ts";

const MAX_KNOWN = 8_192;

export class PrivateNetworks {
  readonly #networks: readonly { readonly binding: Fetcher; readonly addresses: readonly string[] }[];
  readonly #known = new Map<string, Fetcher | null>();

  /** `env` has the bindings and the variables of `networkVariables`. */
  constructor(env: object) {
    const bindings = env as Readonly<Record<string, Fetcher>>;
    this.#networks = addressesByBinding(env).map(([name, addresses]) => {
      const binding = bindings[name];
      // Otherwise requests for the network would go to the internet.
      if (binding === undefined) throw new Error(`the binding ${name} of a private network is missing`);
      return { binding, addresses };
    });
  }

  /** Null if the URL's host is in no private network. */
  of(url: string): Fetcher | null {
    if (this.#networks.length === 0) return null;
    let found = this.#known.get(url);
    if (found === undefined) {
      const { hostname } = new URL(url);
      found =
        this.#networks.find(({ addresses }) => addresses.some((each) => overlap(each, hostname)))?.binding ?? null;
      if (this.#known.size >= MAX_KNOWN) this.#known.clear();
      this.#known.set(url, found);
    }
    return found;
  }
}

const byEnv = new WeakMap<object, PrivateNetworks>();

export function privateNetworksOf(env: object): PrivateNetworks {
  let networks = byEnv.get(env);
  if (!networks) {
    networks = new PrivateNetworks(env);
    byEnv.set(env, networks);
  }
  return networks;
}
