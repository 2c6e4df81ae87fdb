/**
 * Lets a follower detect the commit of its own commands one hop earlier. Other followers acknowledge to it as well as
 * to the leader, and it counts the acknowledgements of one term. The leader counts too, because it persists entries
 * before sending them.
 */
import type { HubId } from "../../../base/types.ts";
import type { Configuration } from "../../../base/wire/log.ts";
import { storedByQuorum } from "./configuration.ts";

export class FollowerTally {
  #term = 0;
  readonly #match = new Map<string, number>();

  /** Records that a replica's log matches the leader of `term` up to index `match`. */
  acknowledged(term: number, hubId: HubId, replica: number, match: number): void {
    if (term > this.#term) {
      this.#term = term;
      this.#match.clear();
    }
    if (term < this.#term) return;
    const key = keyOf(hubId, replica);
    this.#match.set(key, Math.max(this.#match.get(key) ?? 0, match));
  }

  matchOf(term: number, hubId: HubId, replica: number): number {
    return term === this.#term ? (this.#match.get(keyOf(hubId, replica)) ?? 0) : 0;
  }

  /** Returns the highest index that a commit quorum has acknowledged to this hub in `term`. */
  committed(term: number, configuration: Configuration): number {
    if (term !== this.#term) return 0;
    return storedByQuorum(configuration, ({ hubId, replica }) => this.#match.get(keyOf(hubId, replica)) ?? 0);
  }
}

function keyOf(hubId: HubId, replica: number): string {
  return `${hubId} ${replica}`;
}
