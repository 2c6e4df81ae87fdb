/** Merges this hub's verdicts with those of the other hubs (PASSIVE-7). */

import type { Drops } from "../../base/telemetry/drops.ts";
import type { HubId, Millis } from "../../base/types.ts";
import { concerns, isDomain, keyOfEndpoint } from "../traffic/failure-domains.ts";
import { MAX_VERDICTS, type PassiveVerdict } from "./records.ts";
import { byNamespace } from "./watched.ts";

export interface VerdictOptions {
  readonly self: HubId;
  readonly drops?: Drops;
  isPresent(hub: HubId): boolean;
}

export class Verdicts {
  readonly #o: VerdictOptions;
  readonly #published = new Map<HubId, readonly PassiveVerdict[]>();
  /** The latest verdict on each endpoint or domain. This hub's own may not be published yet. */
  readonly #latest = new Map<string, { readonly verdict: PassiveVerdict; readonly hubId: HubId }>();
  /** True if a verdict has changed since the last `refresh`. */
  hasChanged = false;

  constructor(options: VerdictOptions) {
    this.#o = options;
  }

  get isUsed(): boolean {
    return this.#published.size + this.#latest.size > 0;
  }

  get all(): PassiveVerdict[] {
    return Array.from(this.#latest.values(), ({ verdict }) => verdict);
  }

  /** This hub's verdicts, or null if it has published them already. */
  get unpublished(): PassiveVerdict[] | null {
    const own = this.#own();
    const before = this.#published.get(this.#o.self) ?? [];
    const isPublished = (verdict: PassiveVerdict): boolean =>
      before.some((each) => keyOfEndpoint(each) === keyOfEndpoint(verdict) && each.changedAt === verdict.changedAt);
    return own.length === before.length && own.every(isPublished) ? null : own;
  }

  of(key: string): PassiveVerdict | undefined {
    return this.#latest.get(key)?.verdict;
  }

  /** The hub whose verdict counts. */
  hubOf(key: string): HubId {
    return this.#latest.get(key)?.hubId ?? this.#o.self;
  }

  isSick(key: string): boolean {
    const verdict = this.#latest.get(key)?.verdict;
    return verdict !== undefined && isSick(verdict);
  }

  received(origin: HubId, verdicts: readonly PassiveVerdict[]): void {
    if (verdicts.length > 0) this.#published.set(origin, verdicts);
    else this.#published.delete(origin);
    this.hasChanged = true;
  }

  /** Applies the received verdicts. Returns the keys of the endpoints and domains that are thereby no longer sick. */
  refresh(): string[] {
    const sick = [...this.#latest.keys()].filter((key) => this.isSick(key));
    for (const [key, { hubId }] of this.#latest) if (hubId !== this.#o.self) this.#latest.delete(key);
    for (const [hubId, verdicts] of this.#published) for (const verdict of verdicts) this.#merge(verdict, hubId);
    this.hasChanged = false;
    return sick.filter((key) => !this.isSick(key));
  }

  /** Returns false if the verdict cannot be published. The endpoint then stays a suspect. */
  decide(finding: Omit<PassiveVerdict, "changedAt">, now: Millis): boolean {
    const key = keyOfEndpoint(finding);
    const others = this.#own().filter((verdict) => isSick(verdict) && keyOfEndpoint(verdict) !== key);
    if (isSick(finding) && others.length >= MAX_VERDICTS) {
      this.#o.drops?.dropped("verdicts");
      // Namespaces take turns, so a verdict displaces the latest one of a namespace that has at least two more.
      const last = byNamespace([...others.reverse(), finding]).at(-1) as typeof finding;
      const countOf = ({ namespace }: typeof finding): number =>
        others.filter((each) => each.namespace === namespace).length;
      if (countOf(last) <= countOf(finding) + 1) return false;
      this.decide({ ...last, state: "well" }, now);
    }
    const changedAt = Math.max(now, (this.#latest.get(key)?.verdict.changedAt ?? 0) + 1);
    this.#latest.set(key, { verdict: { ...finding, changedAt }, hubId: this.#o.self });
    this.hasChanged = true;
    return true;
  }

  drop(key: string): void {
    this.#latest.delete(key);
  }

  /** Whether a verdict that has ended still supersedes that of a hub which is away, or that on a domain. */
  isNeeded(verdict: PassiveVerdict): boolean {
    const key = keyOfEndpoint(verdict);
    return (
      [...this.#published].some(
        ([id, all]) => !this.#o.isPresent(id) && all.some((each) => keyOfEndpoint(each) === key),
      ) ||
      this.#latest
        .values()
        .some(({ verdict: other }) => isDomain(other) && isSick(other) && isExceptionTo(other, verdict))
    );
  }

  #merge(verdict: PassiveVerdict, hubId: HubId): void {
    const known = this.#latest.get(keyOfEndpoint(verdict));
    const lead = verdict.changedAt - (known?.verdict.changedAt ?? -1);
    if (lead > 0 || (lead === 0 && known && hubId < known.hubId))
      this.#latest.set(keyOfEndpoint(verdict), { verdict, hubId });
  }

  /** At the limit, the verdicts that ended first are left out. */
  #own(): PassiveVerdict[] {
    return [...this.#latest.values()]
      .flatMap(({ verdict, hubId }) => (hubId === this.#o.self ? [verdict] : []))
      .sort((a, b) => Number(isSick(b)) - Number(isSick(a)) || b.changedAt - a.changedAt)
      .slice(0, MAX_VERDICTS);
  }
}

/** Whether an endpoint has been found well since a domain's fault began. One such verdict serves all its domains. */
export function isExceptionTo(domain: PassiveVerdict, verdict: PassiveVerdict): boolean {
  return (
    verdict.state === "well" && verdict.changedAt >= domain.since && !isDomain(verdict) && concerns(domain, verdict)
  );
}

export function isSick({ state }: Pick<PassiveVerdict, "state">): boolean {
  return state === "failing" || state === "ejected";
}
