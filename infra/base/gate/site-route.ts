/** Sends visitors of sites straight to the site processes, so that they need no region. */
import { HostTable, hostName } from "../../../hub-core/services/declaration/hosts.ts";
import type { Head } from "../http/message-reader.ts";
import type { Upstream } from "./upstream.ts";

export class SiteRoute {
  /** The socket that all site processes share. */
  readonly target: Upstream;
  #hosts: HostTable<true> | null = null;

  constructor(target: Upstream) {
    this.target = target;
  }

  setHosts(hosts: readonly string[]): void {
    this.#hosts = hosts.length === 0 ? null : new HostTable(hosts.map((host) => [host, true]));
  }

  claims({ headers }: Head): boolean {
    return Boolean(this.#hosts?.find(hostName(headers.get("host") ?? "")));
  }
}
