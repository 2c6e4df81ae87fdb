/** Opens a hub's features, and calls them in the order of their list. */

import type { Splits } from "../base/config/hub-config.ts";
import type { Announcement } from "../base/machine/announcement.ts";
import type { Check, Context, Notice, ReplyContext } from "../base/machine/outbox.ts";
import { type ClusterId, invariant, type Millis } from "../base/types.ts";
import type { RecordChange } from "../base/wire/record-kind.ts";
import type { Filtered } from "../catalog/registry/index.ts";
import type { HubOptions } from "./contract.ts";
import { hearsOtherRegions } from "./cut-off.ts";
import type { AnyFeature, FeatureEvent, Host, States } from "./feature.ts";
import type { Hub } from "./hub.ts";
import type { CatalogUpdate } from "./requests/routes.ts";

export class RunningFeatures {
  readonly view: Host & States;
  readonly #all: readonly AnyFeature[];
  readonly #unused: Set<AnyFeature>;
  /** The features that have each frequent hook, so that a step does not ask all of them. */
  readonly #with: Readonly<Record<(typeof FREQUENT)[number], readonly AnyFeature[]>>;

  constructor(hub: Hub, options: HubOptions) {
    const { features } = options;
    this.#all = features;
    this.#unused = new Set(features.filter(({ isUsed }) => isUsed));
    this.#with = Object.fromEntries(FREQUENT.map((hook) => [hook, features.filter((each) => each[hook])])) as never;
    this.view = hostOf(hub) as Host & States;
    invariant(this.#with.splits.length <= 1, "only one feature replaces the splits");
    for (const { name, needs, open } of features) {
      const missing = needs.filter((needed) => !features.some((each) => each.name === needed));
      invariant(missing.length === 0, `the feature ${name} needs ${missing.join(" and ")}`);
      invariant(!(name in this.view), `the name of the feature ${name} is free`);
      Object.assign(this.view, { [name]: open(this.view, options) });
    }
  }

  start(ctx: ReplyContext): void {
    for (const feature of this.#all) feature.started?.(this.view, ctx);
  }

  tick(ctx: ReplyContext): void {
    for (const feature of this.#with.tick) if (this.#deadlineOf(feature) <= ctx.now) feature.tick?.(this.view, ctx);
  }

  run(phase: "readLogs" | "review" | "save", ctx: ReplyContext): void {
    if (phase === "review" && this.#isSuspended) return;
    for (const feature of this.#with[phase]) if (this.#isUsed(feature)) feature[phase]?.(this.view, ctx);
  }

  nextDeadline(): Millis {
    let next = Number.POSITIVE_INFINITY;
    for (const feature of this.#with.nextDeadline) next = Math.min(next, this.#deadlineOf(feature));
    return next;
  }

  /** Returns true if a feature has kept the event for itself. */
  offer(event: FeatureEvent, ctx: ReplyContext): boolean {
    return this.#with.events.some(({ events }) => events?.[event.kind]?.(this.view, event as never, ctx) === true);
  }

  recordChanged(change: RecordChange): void {
    this.#all.find(({ records }) => records.includes(change.of))?.recordChanged?.(this.view, change);
  }

  wasAbsent(from: Millis, until: Millis): void {
    for (const feature of this.#all) feature.wasAbsent?.(this.view, from, until);
  }

  noticed(notice: Notice): void {
    for (const feature of this.#with.noticed) feature.noticed?.(this.view, notice);
  }

  announce(announcement: Announcement, ctx: Context): void {
    for (const feature of this.#all) feature.announced?.(this.view, announcement, ctx);
  }

  get splits(): Splits {
    return this.#with.splits[0]?.splits?.(this.view) ?? this.view.config.routing.splits;
  }

  withheld(namespace: string, service: string): ClusterId[] {
    return this.#all.flatMap((feature) => feature.withheld?.(this.view, namespace, service) ?? []);
  }

  readonly filtered: Filtered = (...name) =>
    this.#all.flatMap((feature) => feature.filtered?.(this.view, ...name) ?? []);

  readonly prepareCheck = (check: Check): Check =>
    this.#all.reduce((prepared, feature) => feature.prepareCheck?.(this.view, prepared) ?? prepared, check);

  describeCatalog(update: CatalogUpdate): CatalogUpdate {
    return Object.assign(update, ...this.#all.map((feature) => feature.describeCatalog?.(this.view)));
  }

  /** A removed region has an outdated view, on which it must not act outside the federation (DECIDE-9). */
  get #isSuspended(): boolean {
    return this.view.decisions.exclusion() !== null;
  }

  #deadlineOf(feature: AnyFeature): Millis {
    if (this.#isSuspended) return Number.POSITIVE_INFINITY;
    return feature.nextDeadline && this.#isUsed(feature) ? feature.nextDeadline(this.view) : Number.POSITIVE_INFINITY;
  }

  /** A feature stays in use until the hub restarts, because it may have to clean up after its last user. */
  #isUsed(feature: AnyFeature): boolean {
    return !this.#unused.has(feature) || (feature.isUsed?.(this.view) === true && this.#unused.delete(feature));
  }
}

const FREQUENT = ["tick", "readLogs", "review", "save", "nextDeadline", "events", "noticed", "splits"] as const;

function hostOf(hub: Hub): Host {
  const { self, config, metrics, startedAt, registry, agreement, catchUp, decisions, departure, links, storage } = hub;
  return {
    ...{ self, config, metrics, startedAt, registry, agreement, catchUp, decisions, departure, links, storage },
    missingHubs: hub.missingHubs,
    get now() {
      return hub.now;
    },
    get clock() {
      return hub.clock;
    },
    peers: {
      linked: () => hub.groups.flatMap(({ membership }) => membership.linked()),
      ping: (id, ctx) => {
        for (const { membership } of hub.groups) membership.ping(id, ctx);
      },
      hearsOtherRegions: () => hearsOtherRegions(hub.groups, config.membership, hub.now),
    },
    known: () => hub.known(),
    announce: (announcement, ctx) => hub.features.announce(announcement, ctx),
  };
}
