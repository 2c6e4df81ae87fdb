/**
 * Finds the length of a chunked upload by waiting for its end, as nginx does. Django, uWSGI and PHP read only as many bytes
 * as `Content-Length` states, so without it they would store an empty form or file, and report success.
 */
import type { DurationMs } from "../../hub-core/base/types.ts";
import { Body } from "./body.ts";
import type { Incoming } from "./incoming.ts";

export const MAX_MEASURED_BYTES = 16 * 2 ** 20;
/** For all uploads of the process. */
const MAX_HELD_BYTES = 4 * MAX_MEASURED_BYTES;
/** An upload that has brought fewer bytes in one period may be a live stream, or wait for the response. */
const LEAST_BYTES = 65_536;
const PERIOD_MS: DurationMs = 1_000;
const DOCUMENT_PERIOD_MS: DurationMs = 10_000;
/** Types that are rarely of use before their end. */
const DOCUMENT = /^(multipart\/form-data|application\/x-www-form-urlencoded|\w+\/(json|([\w.-]+\+)?xml))\s*(;|$)/i;

let heldBytes = 0;

/** Resolves to a body with the same content, which is `whole` unless the upload is too large or too slow. */
export function measured(incoming: Incoming, maxBytes: number): Promise<Body> {
  const source = incoming.body as Body;
  const body = new Body(source);
  return new Promise((resolve) => {
    // One growing buffer, because many small pieces would take far more memory than their bytes.
    let held: Buffer | null = Buffer.alloc(0);
    let size = 0;
    let sizeBefore = 0;
    const release = (): void => {
      if (!held) return;
      const { length } = held;
      clearInterval(timer);
      body.push(held.subarray(0, size));
      held = null;
      incoming.whenDone(() => {
        heldBytes -= length;
      });
      resolve(body);
    };
    const timer = setInterval(
      () => {
        if (size - sizeBefore < LEAST_BYTES) release();
        sizeBefore = size;
      },
      DOCUMENT.test(incoming.headers.get("content-type") ?? "") ? DOCUMENT_PERIOD_MS : PERIOD_MS,
    );
    const makeRoom = (needed: number): void => {
      if (!held || needed <= held.length) return;
      const length = Math.min(2 * needed, maxBytes, MAX_MEASURED_BYTES);
      // Large uploads must leave room for forms, which a stream would buffer too.
      const isFull = needed > LEAST_BYTES && heldBytes + length - held.length > MAX_HELD_BYTES;
      if (needed > length || isFull) return release();
      heldBytes += length - held.length;
      held = Buffer.concat([held], length);
    };
    source.pipe({
      write(bytes) {
        makeRoom(size + bytes.length);
        if (held) size += bytes.copy(held, size);
        else body.push(bytes);
        return !body.isPaused;
      },
      end(trailers) {
        release();
        body.end(trailers);
      },
      fail(error) {
        release();
        body.fail(error);
      },
    });
  });
}
