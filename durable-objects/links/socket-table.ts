/** Assigns link ids to sockets and ensures that each link is closed only once. */

import type { HubId } from "../../hub-core/base/types.ts";
import type { LinkId } from "../../hub-core/hub/contract.ts";

/** The subset of `WebSocket` that the table uses. */
export interface Socket {
  send(bytes: Uint8Array<ArrayBuffer>): void;
  close(code: number, reason: string): void;
}

export interface OpenLink<S extends Socket> {
  readonly link: LinkId;
  readonly peer: HubId;
  readonly direction: "out" | "in";
  readonly socket: S;
}

/** Maximum length of the reason in a close frame (RFC 6455 §5.5.1). */
const MAX_REASON_BYTES = 123;

export class SocketTable<S extends Socket> {
  readonly #byLink = new Map<LinkId, OpenLink<S>>();
  readonly #bySocket = new Map<S, OpenLink<S>>();
  #lastLink = 0;

  get size(): number {
    return this.#byLink.size;
  }

  add(socket: S, peer: HubId, direction: "out" | "in"): OpenLink<S> {
    this.#lastLink += 1;
    const open = { link: this.#lastLink, peer, direction, socket };
    this.#byLink.set(open.link, open);
    this.#bySocket.set(socket, open);
    return open;
  }

  find(socket: S): OpenLink<S> | undefined {
    return this.#bySocket.get(socket);
  }

  /**
   * Sends a frame. Returns false if the link is unknown or the send fails. The caller then reports the link as closed.
   */
  send(link: LinkId, bytes: Uint8Array<ArrayBuffer>): boolean {
    const open = this.#byLink.get(link);
    if (!open) return false;
    try {
      open.socket.send(bytes);
      return true;
    } catch {
      // `send` throws on a closing socket. Its close event may arrive late or, after an eviction, never.
      return false;
    }
  }

  /** Returns the link's socket, or undefined if the link was already closed. */
  close(link: LinkId, code: number, reason: string): S | undefined {
    const open = this.#byLink.get(link);
    if (!open) return undefined;
    this.#remove(open);
    closeQuietly(open.socket, code, reason);
    return open.socket;
  }

  /**
   * Removes a socket that was closed remotely. Returns its link only once, because both `close` and `error` may fire.
   */
  ended(socket: S): OpenLink<S> | undefined {
    const open = this.#bySocket.get(socket);
    if (open) this.#remove(open);
    return open;
  }

  #remove(open: OpenLink<S>): void {
    this.#byLink.delete(open.link);
    this.#bySocket.delete(open.socket);
  }
}

/** Closes a socket in any state without throwing. */
export function closeQuietly(socket: Socket, code: number, reason: string): void {
  try {
    socket.close(code, truncate(reason));
  } catch {
    // The peer has already closed the socket.
  }
}

function truncate(reason: string): string {
  const utf8 = new TextEncoder().encode(reason);
  if (utf8.length <= MAX_REASON_BYTES) return reason;
  return new TextDecoder().decode(utf8.subarray(0, MAX_REASON_BYTES - 3)).replace(/\uFFFD+$/, "");
}
