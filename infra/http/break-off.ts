/** Aborts a TCP connection, so that the peer sees a failure. */
import type { Socket } from "node:net";

/** Resets the socket, or destroys it if it is half-closed. A reset would then fail with EINVAL and leave it open. */
export function breakOff(socket: Socket): void {
  if (socket.writableEnded) socket.destroy();
  else socket.resetAndDestroy();
}
