/** The vote count of one election round, either a pre-vote (Raft thesis §9.6) or a real vote. */
import type { HubId } from "../../../base/types.ts";
import type { Configuration } from "../../../base/wire/log.ts";
import { isMajority, voterSets } from "./configuration.ts";

export type ElectionResult = "open" | "won" | "lost";

export class Candidacy {
  /** The term being contested. For a pre-vote, this is the current term plus one. */
  readonly term: number;
  readonly pre: boolean;
  readonly #answers = new Map<string, boolean>();

  constructor(term: number, pre: boolean, self: HubId, replica: number) {
    this.term = term;
    this.pre = pre;
    this.answered(self, replica, true);
  }

  /** Records a response. Only the first response of each replica counts. */
  answered(hubId: HubId, replica: number, granted: boolean): void {
    const key = `${hubId} ${replica}`;
    if (!this.#answers.has(key)) this.#answers.set(key, granted);
  }

  /**
   * Returns the result so far, counting voters only. A voter that is `gone` and has not granted its vote counts as a
   * denial.
   */
  result(configuration: Configuration, gone: (hubId: HubId) => boolean = () => false): ElectionResult {
    const said = (granted: boolean) => (member: { readonly hubId: HubId; readonly replica: number }) =>
      this.#answers.get(`${member.hubId} ${member.replica}`) === granted;
    if (isMajority(configuration, said(true))) return "won";
    const silent = (member: { readonly hubId: HubId; readonly replica: number }): boolean =>
      gone(member.hubId) && !said(true)(member);
    const lost = voterSets(configuration).some(
      (set) => set.filter((member) => !said(false)(member) && !silent(member)).length < Math.floor(set.length / 2) + 1,
    );
    return lost ? "lost" : "open";
  }
}
