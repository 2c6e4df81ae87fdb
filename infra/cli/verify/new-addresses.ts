/** Tells a fault of the federation from an address that has not reached all of Cloudflare's machines yet. */
import {
  type AddressProbe,
  awaitSpread,
  edgeProbe,
  forwardedProbe,
  mentionsPage,
  siteProbe,
} from "../../base/rollout/spreading.ts";
import { type Check, type Finding, messageOf, ok } from "./check.ts";
import { type Contact, contact } from "./edges.ts";
import type { Session, SessionOptions } from "./session.ts";

/** How long a run may wait for addresses in total. */
const SPREAD_WITHIN_MS = 120_000;
/** The least wait for an address at which no request reaches a Worker. It may never have been deployed. */
const ABSENT_WITHIN_MS = 45_000;
/** How often a check is repeated for pages that only the check gets. A rule or a proxy may send those for good. */
const UNEXPLAINED_REPEATS = 2;

export interface AddressOptions extends SessionOptions {
  /** Stops the clock of the run's time limit, until the returned function is called. */
  readonly pauseLimit?: () => () => void;
}

export class NewAddresses {
  readonly #options: AddressOptions;
  readonly #onWait: () => void;
  readonly #settled = new Set<string>();
  #unsettled: readonly string[] = [];
  #waitedMs = 0;

  constructor(options: AddressOptions, onWait: () => void) {
    this.#options = options;
    this.#onWait = onWait;
  }

  get gavePages(): boolean {
    return this.#settled.size + this.#unsettled.length > 0;
  }

  /** Reports what the waits have found. */
  readonly check: Check = {
    expected: "every request to an address reaches its Worker",
    advice:
      "A new address may need more time to reach all of Cloudflare's machines, so run mpreg verify again before you follow other advice. If it stays, check that its Worker is deployed at that address.",
    run: async () => [
      ...[...this.#settled].map((name) => ok(`${name} answered with pages of the platform at first`)),
      ...this.#unsettled.map((found): Finding => ({ status: "warning", found })),
    ],
  };

  async contact(): Promise<Contact> {
    for (let repeats = 0; ; repeats++) {
      try {
        return await contact(this.#options.edges);
      } catch (error) {
        if (!mentionsPage(messageOf(error))) throw error;
        if (!(await this.#mayRepeat(this.#probes(null), repeats < UNEXPLAINED_REPEATS))) throw error;
      }
    }
  }

  /** Runs a check. If it finds a fault while an address is spreading, waits for the address and runs the check again. */
  async repeating<R extends { readonly findings: readonly Finding[] }>(
    session: Session,
    run: () => Promise<R>,
  ): Promise<R> {
    for (let repeats = 0; ; repeats++) {
      const pagesBefore = session.pages;
      const result = await run();
      const faults = result.findings.filter(({ status }) => status !== "ok");
      const namesPage = faults.some(({ found }) => mentionsPage(found));
      if (!namesPage && !faults.some(({ status }) => status === "failed")) return result;
      const isSuspected = (namesPage || session.pages > pagesBefore) && repeats < UNEXPLAINED_REPEATS;
      if (!(await this.#mayRepeat(this.#probes(session), isSuspected))) return result;
    }
  }

  /** Cloudflare serves Workers only with TLS. */
  #probes(session: Session | null): AddressProbe[] {
    const { edges, sites } = this.#options;
    const through = session?.options.edges ?? [];
    return [
      ...edges.map(({ url }) => edgeProbe(url)),
      // Two edges are asked, because one of them may host the hub.
      ...(session?.regions ?? []).flatMap(({ region, hub_id }) =>
        through.slice(0, 2).map(({ url }) => forwardedProbe(`the region ${region}`, hub_id, url)),
      ),
      ...(session ? sites.map(siteProbe) : []),
    ].filter(({ url }) => url.startsWith("https:"));
  }

  async #mayRepeat(probes: readonly AddressProbe[], isSuspected: boolean): Promise<boolean> {
    const { waitMs, signal, pauseLimit } = this.#options;
    const withinMs = waitMs === 0 ? 0 : Math.max(waitMs, SPREAD_WITHIN_MS) - this.#waitedMs;
    if (probes.length === 0 || withinMs <= 0 || this.#unsettled.length > 0 || signal.aborted) return false;
    const startedAt = Date.now();
    const absentWithinMs = Math.max(waitMs, ABSENT_WITHIN_MS);
    const patience = { withinMs, absentWithinMs, isSuspected, signal, onPage: this.#onWait };
    const resumeLimit = pauseLimit?.();
    const { settled, unsettled } = await awaitSpread(probes, patience);
    resumeLimit?.();
    this.#waitedMs += Date.now() - startedAt;
    for (const name of settled) this.#settled.add(name);
    this.#unsettled = unsettled;
    return !signal.aborted && (settled.length > 0 || (isSuspected && unsettled.length === 0));
  }
}
