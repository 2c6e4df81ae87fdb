/** Follows the declared sites with checks from outside, and gives the results and their faults to the incidents. */
import type { HubId } from "../../base/types.ts";
import type { Host, States } from "../../hub/feature.ts";
import type { OutsideView, Scene, SiteFindings, SiteListener } from "../../services/incidents/index.ts";
import { addressFaults, addressOutcome } from "./faults.ts";
import { OutsideChecks } from "./outside-checks.ts";
import { observersOf, type Target, targetsOf } from "./targets.ts";
import { type AddressVerdict, verdictsOf } from "./verdict.ts";

export type OutsideMethod = "by-name" | "by-address";
export type ObserverNeeds = "declarations" | "dns" | "incidents";

export class Observer implements SiteListener {
  readonly checks: OutsideChecks;
  readonly #hub: Host & States<ObserverNeeds>;
  readonly #method: OutsideMethod | undefined;
  #rules: unknown;
  #targets: ReadonlyMap<string, Target> = new Map();

  constructor(hub: Host & States<ObserverNeeds>, method: OutsideMethod | undefined) {
    this.#hub = hub;
    this.#method = method;
    this.checks = new OutsideChecks(hub.config);
  }

  review(): void {
    const { declarations, metrics } = this.#hub;
    if (declarations.rules === this.#rules) return;
    this.#rules = declarations.rules;
    this.#targets = targetsOf(
      declarations.all().map(({ declaration }) => declaration),
      metrics,
    );
  }

  /** The results of all regions' checks, for each address. */
  addresses(): AddressVerdict[] {
    return verdictsOf(this.#targets, this.#hub.incidents.alarms, this.#hub.registry.catalog);
  }

  views({ self, catalog, alarms }: Scene): readonly OutsideView[] {
    const viewsOf = (hubId: HubId): readonly OutsideView[] => alarms.get(hubId)?.outside ?? [];
    // A hub that has not read its declarations yet must not forget which sites have served.
    if (this.#method === undefined || this.#hub.declarations.all().length === 0) return viewsOf(self.hubId);
    const isObserver = observersOf(catalog.hubs()).some(({ hubId }) => hubId === self.hubId);
    const neighbours = (): HubId[] => [...alarms.keys()].filter((hubId) => catalog.hub(hubId)?.region === self.region);
    const known = (): OutsideView[] => [self.hubId, ...(isObserver ? neighbours() : [])].flatMap(viewsOf);
    this.checks.follow(this.#targets, isObserver, known);
    return this.checks.views;
  }

  findings(): SiteFindings {
    const { dns, registry } = this.#hub;
    const verdicts = this.addresses();
    return {
      faults: addressFaults(verdicts, registry.catalog),
      onOwnServers: this.#method === "by-address",
      outcomeOf: (fault) => addressOutcome(fault, this.#targets, verdicts),
      isPaused: (namespace, service) => dns.isPaused(namespace, service),
    };
  }
}
