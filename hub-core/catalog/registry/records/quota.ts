/** A quota for one kind of record, so that catalog, eventual-key and audit records cannot crowd each other out. */
import { type Rumor, rumor as rumorCodec } from "../../../base/wire/catalog.ts";
import { NEWEST_VERSION } from "../../../base/wire/versions.ts";

export interface QuotaLimits {
  readonly records: number;
  readonly bytes: number;
}

export class Quota {
  readonly #max: QuotaLimits;
  #records = 0;
  #bytes = 0;

  constructor(max: QuotaLimits) {
    this.#max = max;
  }

  get records(): number {
    return this.#records;
  }

  get bytes(): number {
    return this.#bytes;
  }

  /**
   * True if `rumor` fits in place of `known`. An update that is no larger always fits, so that deletions work at the
   * limit.
   */
  hasRoom(rumor: Rumor, known: Rumor | undefined): boolean {
    const grown = sizeOf(rumor) - (known ? sizeOf(known) : 0);
    if (known && grown <= 0) return true;
    return this.#bytes + grown <= this.#max.bytes && this.#records + (known ? 0 : 1) <= this.#max.records;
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
