/** Sends visitors of sites straight to the site processes, so that they need no region. */
import { CF_HEADER, SCHEME_HEADER } from "../../../hub-core/base/network/site-hosts.ts";
import { HostTable, hostName } from "../../../hub-core/sites/declaration/hosts.ts";
import type { Edge } from "./edge.ts";

const HOST = /\r\nhost:([^\r]*)/i;
/** The site processes believe these headers, so no visitor may set them. */
const TRUSTED = new RegExp(`\\r\\n(${CF_HEADER}|${SCHEME_HEADER}):[^\\r]*`, "gi");

export class SiteRoute {
  /** The socket that all site processes share. */
  readonly target: Edge;
  #hosts: HostTable<true> | null = null;

  constructor(target: Edge) {
    this.target = target;
  }

  setHosts(hosts: readonly string[]): void {
    this.#hosts = hosts.length === 0 ? null : new HostTable(hosts.map((host) => [host, true]));
  }

  /** Returns the request's head as the site processes get it, or null if its host is no site's. */
  claim(head: Buffer, visitor: string): Buffer | null {
    if (!this.#hosts) return null;
    const text = head.toString("latin1");
    if (!this.#hosts.find(hostName(HOST.exec(text)?.[1]?.trim() ?? ""))) return null;
    const cf = JSON.stringify({ clientIp: visitor });
    return Buffer.from(`${text.replace(TRUSTED, "").slice(0, -2)}${CF_HEADER}: ${cf}\r\n\r\n`, "latin1");
  }
}
