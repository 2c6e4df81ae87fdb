/** Appends one line of JSON for each request. A slow or full disk loses lines, and never delays a visitor. */
import { mkdir, open } from "node:fs/promises";
import { dirname } from "node:path";
import type { Incoming } from "../../../../infra/base/http/incoming.ts";
import { bare, type Trail } from "../../../../lib/proxy/trail.ts";
import type { SiteVisit } from "../../../../workers/site/visit.ts";

const FLUSH_AFTER_MS = 200;
const MAX_WAITING_CHARS = 8 * 1_048_576;

export class AccessLog {
  readonly #file: string;
  #waiting = "";
  #written: Promise<void> = Promise.resolve();
  #isBehind = false;

  constructor(file: string) {
    this.#file = file;
  }

  /** Call when the exchange has ended. */
  add({ answer, aborted }: Pick<Incoming, "answer" | "aborted">, visit: SiteVisit, trail: Trail | undefined): void {
    this.#isBehind ||= this.#waiting.length > MAX_WAITING_CHARS;
    if (this.#isBehind) return;
    if (this.#waiting === "") setTimeout(() => this.flush(), FLUSH_AFTER_MS).unref();
    const now = Date.now();
    const line = {
      at: new Date(visit.arrivedAt).toISOString(),
      id: visit.id,
      address: visit.address,
      method: visit.method,
      scheme: visit.scheme,
      host: visit.host,
      path: bare(visit.path),
      status: answer?.status ?? null,
      bytes: visit.method === "HEAD" ? 0 : (answer?.body.bytes ?? 0),
      complete: !aborted,
      took_ms: Math.max(0, now - visit.arrivedAt),
      user_agent: visit.headers.get("user-agent"),
      namespace: trail?.namespace ?? null,
      service: trail?.service ?? null,
      error: trail?.fault ?? null,
      attempts: trail?.described(now) ?? [],
    };
    this.#waiting += `${JSON.stringify(line)}\n`;
  }

  flush(): Promise<void> {
    this.#written = this.#written
      .then(() => this.#write())
      .catch((error: Error) => console.error(`the access log loses lines: ${error.message}`));
    return this.#written;
  }

  /** Opening the file each time follows a rotation. One write keeps the lines of several processes apart. */
  async #write(): Promise<void> {
    const lines = this.#waiting;
    const wasBehind = this.#isBehind;
    this.#waiting = "";
    this.#isBehind = false;
    if (lines === "") return;
    await mkdir(dirname(this.#file), { recursive: true });
    const file = await open(this.#file, "a", 0o640);
    await file.write(lines).finally(() => file.close());
    if (wasBehind) throw new Error(`${this.#file} is on a disk that is too slow`);
  }
}
