/** Bodies and upgraded connections as streams of a tunnel. The agent and a site process each use one end. */
import { Duplex } from "node:stream";
import { Body } from "../../../infra/base/http/body.ts";
import { HeaderList } from "../../../infra/base/http/header-list.ts";
import type { HeaderList as HeaderPairs } from "../protocol/protocol.ts";
import type { Stream } from "../protocol/stream.ts";

const bufferOf = ({ buffer, byteOffset, length }: Uint8Array): Buffer => Buffer.from(buffer, byteOffset, length);

export function pairsOf({ names, raw }: HeaderList): HeaderPairs {
  return names.map((_, at) => [raw[2 * at] as string, raw[2 * at + 1] as string]);
}

/** Throws if a header is invalid. `isText` is for headers that have passed a Worker, which reads them as UTF-8. */
export function listOf(pairs: HeaderPairs, isText = false): HeaderList {
  const headers = new HeaderList();
  for (const [name, value] of pairs)
    headers.append(name, isText && /[^\0-\x7f]/.test(value) ? Buffer.from(value).toString("latin1") : value);
  return headers;
}

/** A body that breaks off resets the stream, so that the other side never takes a part for the whole. */
export function sendBody(body: Body, stream: Stream, last: "end" | "finish"): void {
  body.pipe({
    write(bytes) {
      stream.write(bytes);
      if (stream.backlog === 0) return true;
      stream.drained().then(
        () => body.resume(),
        () => body.discard(),
      );
      return false;
    },
    end: (trailers) => void stream[last](trailers && pairsOf(trailers)),
    fail: () => stream.reset(),
  });
}

/** `ended` is called when the whole body has been taken from the stream. */
export function receiveBody(stream: Stream, ended?: () => void): Body {
  let resume = (): void => undefined;
  const body = new Body({ pause: () => undefined, resume: () => resume() });
  const read = async (): Promise<void> => {
    const whole = stream.rest();
    if (whole) body.push(bufferOf(whole));
    else
      for await (const bytes of stream) {
        body.push(bufferOf(bytes));
        if (body.isPaused) await new Promise<void>((resolve) => (resume = resolve));
      }
    ended?.();
    body.end(stream.trailers && listOf(stream.trailers));
  };
  read().catch((error: Error) => {
    stream.reset();
    body.fail(error);
  });
  return body;
}

/** Like a TCP connection, each direction ends by itself. */
export function socketOf(stream: Stream): Duplex {
  const pieces = stream[Symbol.asyncIterator]();
  const socket: Duplex = new Duplex({
    read: () =>
      pieces.next().then(
        ({ done, value }) => socket.push(done ? null : value),
        (error: Error) => socket.destroy(error),
      ),
    write(bytes: Buffer, _, done) {
      stream.write(bytes);
      stream.drained().then(() => done(), done);
    },
    final: (done) => void stream.end().then(() => done()),
    destroy(error, done) {
      if (socket.readableEnded && socket.writableFinished) stream.close();
      else stream.reset();
      done(error);
    },
  });
  stream.onFailure = () => socket.destroy();
  return socket.on("error", () => undefined);
}
