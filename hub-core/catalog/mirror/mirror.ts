/** The edge's copy of one hub's catalog, from which routes, watches and Consul's look-ups are answered. */

import type { ClusterView } from "../../base/machine/catalog-view.ts";
import type { HubId } from "../../base/types.ts";
import { ChangeMirror } from "./change-mirror.ts";
import { HeldClusters } from "./held-clusters.ts";
import { decodeItems } from "./items.ts";
import type { MirrorAnswer, MirrorPosition } from "./mirror-source.ts";
import { readSupplement } from "./stored-form.ts";

const NOTHING = new Uint8Array();

export class Mirror extends ChangeMirror {
  readonly hubId: HubId;
  readonly #clusters: HeldClusters;
  /** The services of a partial mirror. */
  #services: ReadonlySet<string> | null = null;

  /** Creates a mirror from a snapshot or its first part. Throws `DecodeError` on malformed input. */
  constructor(answer: MirrorAnswer, clusters: HeldClusters = new HeldClusters()) {
    super(answer, clusters);
    this.#clusters = clusters;
    this.hubId = answer.hub_id;
    this.#cover(answer.only);
    for (const item of decodeItems(answer.whole ?? answer.changes, answer.protocol_version)) this.take(item);
    if (answer.whole) for (const item of decodeItems(answer.changes, answer.protocol_version)) this.take(item);
    for (const item of readSupplement(answer.supplement)) this.take(item);
  }

  /** Adds a snapshot part. The mirror is inconsistent until all parts and the subsequent changes are applied. */
  add({ protocol_version, whole }: MirrorAnswer): void {
    for (const item of decodeItems(whole ?? NOTHING, protocol_version)) this.take(item);
  }

  get isWhole(): boolean {
    return this.#services === null;
  }

  /** Whether the mirror has all clusters of the service. Without a service, whether it has all clusters. */
  covers(service?: string): boolean {
    return this.#services === null || (service !== undefined && this.#services.has(service));
  }

  get standing(): MirrorPosition {
    return { hubId: this.hubId, version: this.version };
  }

  override follow(answer: MirrorAnswer): void {
    super.follow(answer);
    this.#cover(answer.only);
  }

  /** All clusters, or those of `service`. Later changes do not affect the result, so it can be iterated in steps. */
  snapshot(service?: string): Iterable<ClusterView> {
    return this.#clusters.snapshot(service);
  }

  /** The services of a partial mirror, or null for a whole one. */
  get covered(): string[] | null {
    return this.#services && [...this.#services].sort();
  }

  #cover(only: MirrorAnswer["only"]): void {
    if (only) this.#services = new Set(only.services);
  }
}
