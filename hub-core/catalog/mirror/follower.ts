/** Keeps an edge's mirror in sync with a hub. It fetches a snapshot in parts, then incremental changes. */
import type { HubId } from "../../base/types.ts";
import { NEWEST_VERSION } from "../../base/wire/versions.ts";
import { BorrowedClusters, type Lender } from "./borrowed-clusters.ts";
import { Mirror } from "./mirror.ts";
import type { MirrorAnswer, MirrorRequest, SnapshotPart } from "./mirror-source.ts";

const FIRST: SnapshotPart = { version: 0, number: 0 };

export class Follower {
  readonly #lender: Lender;
  #mirror: Mirror | null = null;
  /**
   * The mirror being loaded and the next snapshot part it needs. `lacks` is null when only recent changes are missing.
   */
  #coming: { readonly mirror: Mirror; readonly lacks: SnapshotPart | null } | null = null;

  constructor(lender: Lender = () => undefined) {
    this.#lender = lender;
  }

  /** The catalog as of the last completed sync, or null before the first one. */
  get mirror(): Mirror | null {
    return this.#mirror;
  }

  /** Whether a snapshot has begun to arrive, and has not replaced `mirror` yet. */
  get isLoading(): boolean {
    return this.#coming !== null;
  }

  /** The hub to which `request` should be sent. Any other hub would answer with a new snapshot. */
  get hubId(): HubId | null {
    return (this.#coming?.mirror ?? this.#mirror)?.hubId ?? null;
  }

  /** The request for the whole catalog. */
  get request(): MirrorRequest {
    const lacks = this.#coming?.lacks;
    const mirror = this.#coming?.mirror ?? this.#mirror;
    const standing = !lacks && mirror?.isWhole ? mirror.standing : null;
    return { standing, protocolVersion: NEWEST_VERSION, part: lacks ?? FIRST, withConsul: true };
  }

  /** The request for at least these services. A whole mirror stays whole. */
  requestFor(services: readonly string[]): MirrorRequest {
    const mirror = this.#mirror;
    if (this.#coming || mirror?.isWhole) return this.request;
    const added = services.filter((service) => !mirror?.covers(service));
    return { ...this.request, only: { services, added, standing: mirror?.standing ?? null } };
  }

  /**
   * Applies the answer to `request`. Returns false if another request is needed. On malformed data, throws
   * `DecodeError` and discards a partly loaded snapshot.
   */
  hear(answer: MirrorAnswer): boolean {
    const coming = this.#coming;
    this.#coming = null;
    const { whole, part } = answer;
    if (whole === null) {
      const mirror = coming?.mirror ?? this.#mirror;
      mirror?.follow(answer);
      this.#mirror = mirror;
      return true;
    }
    // A small snapshot comes in one piece.
    if (!part) {
      this.#mirror = new Mirror(answer, new BorrowedClusters(this.#lender));
      return true;
    }
    const isNext =
      coming?.mirror.hubId === answer.hub_id &&
      coming.lacks?.version === part.version &&
      coming.lacks.number === part.number;
    // This part belongs to a different snapshot, whose first part we do not have.
    if (!isNext && part.number > 0) return false;
    const mirror = isNext ? coming.mirror : new Mirror(answer, new BorrowedClusters(this.#lender));
    if (isNext) mirror.add(answer);
    this.#coming = { mirror, lacks: part.isLast ? null : { version: part.version, number: part.number + 1 } };
    return false;
  }

  forget(): void {
    this.#mirror = null;
    this.#coming = null;
  }
}
