/** A quota for one kind of record, so that catalog, eventual-key and audit records cannot crowd each other out. */
import { type Rumor, rumor as rumorCodec } from "../../../base/wire/catalog.ts";
import type { OwnQuota } from "../../../base/wire/record-kind.ts";
import { NEWEST_VERSION } from "../../../base/wire/versions.ts";

export class Quota {
  readonly #max: OwnQuota;
  readonly #kept: number;
  #records = 0;
  #bytes = 0;

  /** The store keeps `kept` times the limits that it reports. */
  constructor(max: OwnQuota, kept = 1) {
    this.#kept = kept;
    this.#max = max;
  }

  get name(): string {
    return this.#max.name;
  }

  get records(): number {
    return this.#records;
  }

  get bytes(): number {
    return this.#bytes;
  }

  get usage(): Record<"records" | "bytes", { readonly used: number; readonly max: number }> {
    const { records, bytes } = this.#max;
    return { records: { used: this.#records, max: records }, bytes: { used: this.#bytes, max: bytes } };
  }

  /** The used fraction of the nearer limit. */
  get fullness(): number {
    return Math.max(this.#records / this.#max.records, this.#bytes / this.#max.bytes);
  }

  /**
   * True if `rumor` fits in place of `known`. An update that is no larger always fits, so that deletions work at the
   * limit.
   */
  hasRoom(rumor: Rumor, known: Rumor | undefined): boolean {
    const grown = sizeOf(rumor) - (known ? sizeOf(known) : 0);
    return this.exceededBy({ records: known ? 0 : 1, bytes: grown }, this.#kept) === null;
  }

  /** Returns the limit, taken `times` over, that this growth would exceed. */
  exceededBy({ records, bytes }: Omit<OwnQuota, "name">, times: number): "records" | "bytes" | null {
    if (records > 0 && this.#records + records > times * this.#max.records) return "records";
    return bytes > 0 && this.#bytes + bytes > times * this.#max.bytes ? "bytes" : null;
  }

  put(rumor: Rumor): void {
    this.#records += 1;
    this.#bytes += sizeOf(rumor);
  }

  dropped(rumor: Rumor): void {
    this.#records -= 1;
    this.#bytes -= sizeOf(rumor);
  }
}

function sizeOf(rumor: Rumor): number {
  return rumorCodec.size(rumor, NEWEST_VERSION);
}
