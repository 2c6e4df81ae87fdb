/**
 * Detects a storage shortage before a write. A failed commit cannot be caught, because it happens after the event and
 * resets the object (workerd, `ActorSqlite::startImplicitTxn`).
 *
 * On Cloudflare each object has a size limit. When self-hosted, the disk is the limit, and the supervisor keeps a
 * reserve file (`infra/base/runtime/disk-reserve.ts`). An empty reserve file means that the disk is full and that the hubs are
 * using the space it released.
 */
import type { DurationMs, Millis } from "../../hub-core/base/types.ts";
import { withDeadline } from "../../lib/deadline.ts";

/** Storage limit per Durable Object (developers.cloudflare.com/durable-objects/platform/limits). */
const MAX_DATABASE_BYTES = 10_000_000_000;
const FULL_FROM = 0.95 * MAX_DATABASE_BYTES;

const RESERVE = "http://disk/reserve";
/** The supervisor keeps this file while the disk has gigabytes of free space. */
const AMPLE = "http://disk/ample";
/** The supervisor keeps this file while the disk is nearly full. */
const LOW = "http://disk/low";
const PROBE = "http://disk/probe";
/** Size of the test write, which is larger than most transactions. */
const PROBE_BYTES = 262_144;
const PROBE_INTERVAL_MS: DurationMs = 100;
/** A probe costs more than a write. With ample space it is still needed, because the supervisor cannot see quotas. */
const AMPLE_PROBE_INTERVAL_MS: DurationMs = 2_000;
/** Timeout of the disk probe. It is short because writes wait for the result. */
const PROBE_TIMEOUT_MS: DurationMs = 1_000;

export interface FreeSpaceOptions {
  readonly disk: { fetch(url: string, init: RequestInit): Promise<Response> } | undefined;
  readonly databaseBytes: () => number;
  readonly now: () => Millis;
}

export class FreeSpace {
  readonly #o: FreeSpaceOptions;
  #probe: Promise<string | null> = Promise.resolve(null);
  #probedAt: Millis = Number.NEGATIVE_INFINITY;
  #intervalMs = PROBE_INTERVAL_MS;

  constructor(options: FreeSpaceOptions) {
    this.#o = options;
  }

  /** Returns a description of the storage shortage, or null if none was detected. */
  shortage(): Promise<string | null> {
    const { now } = this.#o;
    if (now() - this.#probedAt >= this.#intervalMs) {
      this.#probedAt = now();
      this.#probe = this.#measure();
    }
    return this.#probe;
  }

  /** Returns null if the disk did not answer. A full disk may lack the room for the marker, but its reserve is empty. */
  async isLow(): Promise<boolean | null> {
    const { disk } = this.#o;
    if (!disk) return null;
    return withDeadline(PROBE_TIMEOUT_MS, async (signal) => {
      const head = (url: string): Promise<Response> => disk.fetch(url, { method: "HEAD", signal });
      return (await head(LOW)).ok || isEmpty(await head(RESERVE));
    }).catch(() => null);
  }

  async #measure(): Promise<string | null> {
    const { databaseBytes, disk } = this.#o;
    if (databaseBytes() > FULL_FROM) return "this hub's database is close to its limit of 10 GB";
    const space = disk && (await withDeadline(PROBE_TIMEOUT_MS, (signal) => spaceOn(disk, signal)));
    this.#intervalMs = space === "ample" ? AMPLE_PROBE_INTERVAL_MS : PROBE_INTERVAL_MS;
    return space === "none" ? "the disk that holds this hub's data is full" : null;
  }
}

const isEmpty = (file: Response): boolean => file.ok && file.headers.get("content-length") === "0";

type Space = "none" | "some" | "ample";

async function spaceOn(disk: NonNullable<FreeSpaceOptions["disk"]>, signal: AbortSignal): Promise<Space> {
  const isWritten = async (url: string, body: Uint8Array<ArrayBuffer>): Promise<boolean> => {
    const answer = await disk.fetch(url, { method: "PUT", body, signal });
    await answer.body?.cancel();
    return answer.ok;
  };
  try {
    const reserve = await disk.fetch(RESERVE, { method: "HEAD", signal });
    if (isEmpty(reserve)) return "none";
    if (await isWritten(PROBE, new Uint8Array(PROBE_BYTES)))
      return (await disk.fetch(AMPLE, { method: "HEAD", signal })).ok ? "ample" : "some";
    // Release the reserve immediately, because the hub's next write may not fit.
    if (reserve.ok) await isWritten(RESERVE, new Uint8Array(0));
    return "none";
  } catch {
    // A failure to reach the disk service does not mean that the disk is full.
    return "some";
  }
}
