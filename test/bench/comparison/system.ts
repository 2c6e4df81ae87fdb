/** The interfaces through which all systems are measured. */
import type { Service } from "./services.ts";

/** All systems check each instance at this interval, and one failed check removes it. */
export const CHECK_INTERVAL_MS = 1_000;

/** One row of a table, which is a system with one of its APIs. */
export interface Contender {
  readonly name: string;
  /** The processes whose CPU time counts, together with their children. */
  readonly pids: readonly number[];
}

export interface Store extends Contender {
  /** The members' URLs, the leader's first. */
  readonly urls: readonly string[];
  connect(url: string): Promise<Connection>;
}

export interface Connection {
  /** Resolves when a quorum has stored the value. */
  put(key: string, value: string): Promise<unknown>;
  /** A linearizable read. */
  get(key: string): Promise<string>;
  /** Resolves once no later value of the key can be missed. */
  watch(key: string): Promise<AsyncIterator<string>>;
  close(): unknown;
}

export interface Catalog extends Contender {
  /** Returns the ports of the healthy instances. `client` selects the member that is asked. */
  lookUp(service: string, client: number): Promise<number[]>;
}

export interface ReverseProxy extends Contender {
  get(service: string): Promise<Proxied>;
}

export interface Proxied {
  readonly body: string;
  /** Whether the first instance that the proxy tried did not answer. */
  readonly missed: boolean;
}

/** A contender that directs clients to instances. */
export type Balancer = Catalog | ReverseProxy;

/** A replicated system with keys and a catalog. */
export interface System {
  readonly stores: readonly Store[];
  readonly catalogs: readonly Catalog[];
  register(service: Service): Promise<void>;
}

/** Spreads clients evenly over members. Client 0 gets the leader. */
export function memberFor<Member>(members: readonly Member[], client: number): Member {
  return members[client % members.length] as Member;
}
