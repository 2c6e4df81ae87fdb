/** Compares the incidents with what visitors have got (INC-13). It reads neither the catalog nor the core's rules. */
import type { DurationMs, Millis } from "../../../hub-core/base/types.ts";
import type { IncidentAnswer } from "../../../hub-core/services/incidents/index.ts";
import { Violation } from "../failure.ts";
import type { Result, SiteName } from "./shop.ts";

export const NOTICED_WITHIN_MS: DurationMs = 25_000;
/** An alarm about errors needs about 150 successes to end. */
const RELIEVED_WITHIN_MS: DurationMs = 75_000;

export class Truth {
  /** The sites at which every round since then had a failed visit, and whether an incident has shown that. */
  readonly #outages = new Map<SiteName, { since: Millis; isShown: boolean }>();
  #failedAt: Millis = 0;
  /** The open incidents during which a visitor could not connect. */
  readonly #uncounted = new Set<string>();
  #critical = new Set<string>();

  /** Call instead of `judge` while the hubs themselves have faults. */
  excuse(now: Millis): void {
    this.#outages.clear();
    this.#uncounted.clear();
    this.#failedAt = now;
  }

  judge(visits: ReadonlyMap<SiteName, readonly Result[]>, incidents: readonly IncidentAnswer[], now: Millis): void {
    const critical = incidents.filter(({ state, severity }) => state === "open" && severity === "critical");
    for (const [site, results] of visits) {
      const showing = critical.filter(({ services }) => services.some(({ name }) => name === site));
      if (results.every((result) => result === "served")) this.#outages.delete(site);
      else this.#judgeOutage(site, showing.length > 0, now);
      if (results.includes("no-connection")) for (const { id } of showing) this.#uncounted.add(id);
    }
    for (const { id, summary } of critical)
      if (now - this.#failedAt > (this.#critical.has(id) ? RELIEVED_WITHIN_MS : NOTICED_WITHIN_MS))
        throw new Violation("critical-means-harm", `every visitor is served, but this is critical: ${summary}`);
    this.#critical = new Set(critical.map(({ id }) => id));
    for (const { id, state, impact } of incidents)
      if (state === "ended" && this.#uncounted.delete(id) && !impact.includes("not counted"))
        throw new Violation("counts-are-honest", `visitors could not connect, but the message is: ${impact}`);
  }

  #judgeOutage(site: SiteName, isShown: boolean, now: Millis): void {
    const outage = this.#outages.get(site) ?? { since: now, isShown };
    this.#outages.set(site, { ...outage, isShown });
    this.#failedAt = now;
    if (isShown) return;
    if (outage.isShown) throw new Violation("ends-when-served", `${site} still fails, but is no longer critical`);
    if (now - outage.since > NOTICED_WITHIN_MS)
      throw new Violation("harm-is-critical", `${site} has failed for ${now - outage.since} ms, and is not critical`);
  }
}
