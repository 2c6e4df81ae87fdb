/** Sends one request as it is written, and reads the response without decoding it. */
import { type IncomingMessage, type OutgoingHttpHeaders, request } from "node:http";
import type { Duplex } from "node:stream";
import { setTimeout as sleep } from "node:timers/promises";

export interface Asked {
  readonly method?: string;
  readonly headers?: OutgoingHttpHeaders;
  /** A list is sent in chunks, without a length. */
  readonly body?: string | Buffer | readonly (string | Buffer)[];
  /** Is called with each part of the response's body, and gets all bytes so far. */
  readonly onBytes?: (bytes: Buffer) => void;
}

export interface Got {
  readonly response: IncomingMessage;
  /** After an upgrade, it is the first frame that the copy has sent back. */
  readonly body: Buffer;
  readonly isWhole: boolean;
}

/** A binary frame of three bytes, with a mask of zeros. */
const FRAME = Buffer.from([0x82, 0x83, 0, 0, 0, 0, 0xff, 0, 7]);
export const ECHOED_FRAME = Buffer.from([0x82, 3, 0xff, 0, 7]);

export function visit(port: number, url: string, { method, headers, body, onBytes }: Asked): Promise<Got> {
  const length = Array.isArray(body)
    ? { "transfer-encoding": "chunked" }
    : body !== undefined && { "content-length": Buffer.byteLength(body as string) };
  const options = { method, headers: { ...length, ...headers }, agent: false, maxHeaderSize: 65_536 };
  return new Promise((resolve, reject) => {
    const sent = request({ host: "127.0.0.1", port, path: url, ...options }, (response) => {
      const parts: Buffer[] = [];
      response.on("data", (part) => parts.push(part) && onBytes?.(Buffer.concat(parts))).on("error", () => undefined);
      response.on("close", () => resolve({ response, body: Buffer.concat(parts), isWhole: response.complete }));
    });
    sent.on("error", reject).on("upgrade", (response: IncomingMessage, socket: Duplex) => {
      socket.on("error", reject).once("data", (frame) => {
        socket.destroy();
        resolve({ response, body: frame, isWhole: true });
      });
      socket.write(FRAME);
    });
    void (async () => {
      for (const part of [body ?? []].flat()) {
        sent.write(part);
        // The client must not see the whole of a chunked body at once.
        if (Array.isArray(body)) await sleep(5);
      }
      sent.end();
    })();
  });
}
