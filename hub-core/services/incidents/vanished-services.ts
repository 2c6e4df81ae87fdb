/**
 * Finds the recently visited services that have lost their last cluster. A site's visitors then raise an alarm. Those
 * of `mpreg.fetch` and `/proxy` cannot, because an edge counts no request for a name that the catalog lacks (INC-20).
 */
import type { Notice } from "../../base/machine/outbox.ts";
import { isoTime } from "../../base/time/iso-time.ts";
import type { ClusterId, DurationMs, Millis } from "../../base/types.ts";
import { clustersServing } from "../../catalog/view/service-health.ts";
import type { LastVisit } from "../traffic/records.ts";
import { subjectOf } from "./faults.ts";
import type { Ledger } from "./ledger.ts";
import type { Fault } from "./records.ts";
import { type Found, NOWHERE, type Scene, seenBy } from "./scene.ts";

/** Time for a successor to register, when an instance leaves before the next one starts. */
const SUCCESSOR_MS: DurationMs = 10_000;

export class VanishedServices {
  /** One cluster of each visited service. Only its change can make the service vanish, so others need no review. */
  #witnesses = new Map<ClusterId, LastVisit[]>();
  /** When each service was first found without a cluster, by subject. */
  #since = new Map<string, Millis>();

  forget(): void {
    this.#witnesses.clear();
    this.#since.clear();
  }

  mayChangeWith({ body }: Extract<Notice, { kind: "rumor-applied" }>["rumor"]): boolean {
    if (body.kind === "withdrawn") return this.#witnesses.size > 0;
    if (body.kind === "tombstone") return this.#witnesses.has(body.clusterId);
    if (body.kind !== "cluster") return false;
    const isLost = ({ namespace, service }: LastVisit): boolean =>
      namespace !== body.namespace || !body.services.some(({ name }) => name === service);
    return this.#since.size > 0 || (this.#witnesses.get(body.clusterId)?.some(isLost) ?? false);
  }

  /** `recorded` are the faults of the open incidents. */
  find({ catalog, serving, self, now, visits }: Scene, recorded: readonly Fault[], ledger: Ledger): Found[] {
    const before = this.#since;
    this.#since = new Map();
    this.#witnesses = new Map();
    const found: Found[] = [];
    for (const visit of visits) {
      const { namespace, service: name, at } = visit;
      const [witness] = clustersServing(serving.catalog, namespace, name);
      if (witness) {
        const { clusterId } = witness.record;
        this.#witnesses.getOrInsert(clusterId, []).push(visit);
        continue;
      }
      const fault = { ...NOWHERE, kind: "service", name, namespace, services: [name], hasVanished: true } as const;
      const subject = subjectOf(fault);
      const since = before.get(subject) ?? now;
      this.#since.set(subject, since);
      // The missing records may hold its clusters.
      if (serving.lacksRecords) continue;
      const isKnown = recorded.some((each) => each.namespace === namespace && each.services.includes(name));
      const seen = [seenBy(self.hubId, `none is registered, and it had visitors at ${isoTime(at)}`, catalog)];
      found.push({ ...fault, since, seen, occurrence: at, notBefore: isKnown ? 0 : since + SUCCESSOR_MS });
    }
    if (found.length === 0) return found;
    // No record says when a service vanished, so the next recorder compares a dismissal with the last visit.
    const dismissed = ledger.dismissed();
    return found.filter(
      (fault) =>
        !dismissed.get(subjectOf(fault))?.some(({ end }) => end && fault.occurrence <= end.at && end.at <= now),
    );
  }
}
