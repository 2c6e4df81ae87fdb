/**
 * A file that takes up room on the hubs' disk. When the disk is full, the file is emptied: then hubs can store votes and terms, and
 * this program its state and logs. While the file is empty, hubs refuse what needs more room (`durable-objects/storage/free-space.ts`).
 */
import { open, rename, rm, stat, statfs, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { makeDirectory } from "./files.ts";
import { giveBack, preallocate } from "./preallocated.ts";

const MIB = 1_048_576;
const RESERVE_BYTES = 8 * MIB;
/** With less than this, the disk is full. */
const LEAST_FREE = 4 * MIB;
/** With so much beside what the reserve gave free, it is full no more. */
const ENOUGH_FREE = 16 * MIB;
const LOOK_AGAIN_MS = 250;
/** Databases are looked at each time after so many looks at the disk. */
const LOOKS_PER_ROUND = 4;
const ZEROS = Buffer.alloc(MIB);

/** The directory that runtimes are given as `DISK`. `home` is where whoever keeps the reserve has its files. */
export const diskDirectory = (home: string): string => join(home, "disk");

export class DiskReserve {
  readonly #directory: string;
  readonly #file: string;
  readonly #databases: readonly string[];
  readonly #log: (line: string) => void;
  #bytes = RESERVE_BYTES;
  #looks = 0;
  #preallocates = true;
  #timer: NodeJS.Timeout | null = null;
  #looking: Promise<void> = Promise.resolve();
  #isFull = false;

  /** `databases`: directories in which runtimes keep those of their hubs. */
  constructor(home: string, databases: readonly string[], log: (line: string) => void) {
    this.#directory = diskDirectory(home);
    this.#file = join(this.#directory, "reserve");
    this.#databases = databases;
    this.#log = log;
  }

  async start(): Promise<void> {
    // A process that was killed has left its own.
    await rm(this.#directory, { recursive: true, force: true });
    await makeDirectory(this.#directory);
    const free = await this.#free();
    // Half of a small disk is left to whoever writes.
    this.#bytes = Math.min(this.#bytes, Math.floor(free / 2));
    if (free >= 2 * LEAST_FREE) await this.#fill();
    await this.look();
    this.#timer = setInterval(() => void this.#inTurn(() => this.look()), LOOK_AGAIN_MS);
    this.#timer.unref();
  }

  /** Hubs create their databases when they start. Until those have room of their own, a full disk would stop the hubs. */
  coverNewDatabases(): Promise<void> {
    return this.#inTurn(async () => this.#preallocate(await this.#free()));
  }

  /** Gives the room back, once no runtime runs. */
  async stop(): Promise<void> {
    if (this.#timer) clearInterval(this.#timer);
    await this.#looking;
    await rm(this.#directory, { recursive: true, force: true });
    await giveBack(this.#databases);
  }

  async look(): Promise<void> {
    const free = await this.#free();
    if (this.#looks++ % LOOKS_PER_ROUND === 0) await this.#preallocate(free);
    let held = await this.#held();
    if (held > 0 && free < LEAST_FREE) await this.#empty();
    else if (held === 0 && free >= this.#bytes + ENOUGH_FREE) await this.#fill();
    held = await this.#held();
    if (this.#isFull === (held === 0)) return;
    this.#isFull = held === 0;
    const needed = Math.ceil((this.#bytes + ENOUGH_FREE) / MIB);
    this.#log(
      this.#isFull
        ? `the disk of ${this.#directory} is full. Hubs refuse writes until ${needed} MiB are free, and answer all else`
        : `the disk of ${this.#directory} has room again, and hubs accept writes`,
    );
  }

  /** A failure is ignored, because the timer repeats the work. */
  #inTurn(work: () => Promise<void>): Promise<void> {
    this.#looking = this.#looking.then(work).catch(() => undefined);
    return this.#looking;
  }

  async #preallocate(free: number): Promise<void> {
    this.#preallocates &&= await preallocate(this.#databases, free, ENOUGH_FREE);
  }

  async #free(): Promise<number> {
    const { bavail, bsize } = await statfs(this.#directory);
    return bavail * bsize;
  }

  async #held(): Promise<number> {
    return (await stat(this.#file).catch(() => null))?.size ?? 0;
  }

  /** An empty file, and not none: hubs look at its length. */
  async #empty(): Promise<void> {
    await writeFile(this.#file, "", { mode: 0o600 });
  }

  async #fill(): Promise<void> {
    const draft = `${this.#file}.${process.pid}`;
    try {
      const file = await open(draft, "w", 0o600);
      try {
        for (let left = this.#bytes; left > 0; left -= ZEROS.length)
          await file.write(ZEROS, 0, Math.min(left, ZEROS.length));
      } finally {
        await file.close();
      }
      await rename(draft, this.#file);
    } catch {
      await rm(draft, { force: true });
    }
  }
}
