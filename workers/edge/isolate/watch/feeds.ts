/** This isolate's catalog feeds. */
import type { HubId } from "../../../../hub-core/base/types.ts";
import type { MirrorPosition } from "../../../../hub-core/catalog/mirror/index.ts";
import { FollowedCatalog } from "../../replica/index.ts";
import { CatalogFeed } from "./feed.ts";

export class CatalogFeeds {
  readonly #usual: CatalogFeed;
  /** One feed for each other hub that a client addresses or resumes from. Each has a mirror until it is idle. */
  #others: CatalogFeed[] = [];

  /** `catalog` is the mirror from which the isolate routes, if it does. */
  constructor(catalog = new FollowedCatalog()) {
    this.#usual = new CatalogFeed(catalog, null);
  }

  /** Finds a feed whose history covers the position. */
  knowing(standing: MirrorPosition): CatalogFeed | undefined {
    return this.#find((feed) => feed.since(standing) !== null);
  }

  /** The feed that follows `hubId`. Null stands for any hub. `firstHub` is the one that a feed without a mirror would ask. */
  of(hubId: HubId | null, firstHub?: HubId): CatalogFeed {
    const known = this.#find((feed) => hubId === null || (feed.follows ?? firstHub) === hubId);
    if (known) return known;
    const feed = new CatalogFeed(new FollowedCatalog(), hubId);
    this.#others.push(feed);
    return feed;
  }

  /** Like `of`, but also accepts the feed that was made for `hubId` and has failed over since. */
  around(hubId: HubId): CatalogFeed {
    return this.#find((feed) => feed.home === hubId) ?? this.of(hubId, hubId);
  }

  #find(isMeant: (feed: CatalogFeed) => boolean): CatalogFeed | undefined {
    this.#others = this.#others.filter(({ isIdle }) => !isIdle);
    return [this.#usual, ...this.#others].find(isMeant);
  }
}
