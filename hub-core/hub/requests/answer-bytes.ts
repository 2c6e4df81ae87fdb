/** Estimates the size of an answer before it is built, so that the runner can limit the answers in progress. */
import { MAX_PAGE } from "../../base/page-size.ts";
import type { GroupId } from "../../base/types.ts";
import type { KeyValues } from "../../base/wire/key-values.ts";
import { SMALL_VALUE_BYTES } from "../../base/wire/log.ts";
import { MAX_EVENTUAL_PAGE_BYTES, MAX_READ_BYTES } from "../../protocols/state/index.ts";
import { MAX_PAGE_BYTES } from "../../protocols/state/strong/index.ts";
import type { Hub } from "../hub.ts";
import type { Request } from "./requests.ts";

/** An answer up to this size never waits for others. */
export const SMALL_ANSWER_BYTES = 4_096;
/** Keys can be added while a listing waits for the leader, so it counts with at least this share of its largest answer. */
const LEAST_SHARE = 1 / 64;
/** A cluster with several kilobytes of metadata, and a cluster as one line of an explanation or a service. */
const CLUSTER_BYTES = 4_096;
const CANDIDATE_BYTES = 512;
const RECORD_BYTES = 512;

/** Returns 0 for a request whose answer is always small, or no larger than the request itself. */
export function answerBytes({ agreement, registry }: Pick<Hub, "agreement" | "registry">, request: Request): number {
  const keysOf = (group: GroupId): KeyValues | undefined => agreement.of(group)?.state.keyValues;
  const clusters = (service: string | undefined): number =>
    service === undefined ? registry.status().catalog.clusters : [...registry.catalog.clustersOffering(service)].length;
  switch (request.kind) {
    case "state-get":
      return keysOf(request.group)?.keyBytes(request.key) ?? SMALL_VALUE_BYTES;
    case "state-list": {
      const most = Math.min(MAX_PAGE_BYTES, (request.limit ?? MAX_PAGE) * SMALL_VALUE_BYTES);
      return Math.max(keysOf(request.group)?.listBytes(request) ?? most, most * LEAST_SHARE);
    }
    // A poll that has to wait counts as nothing. `Watchers` limits what such polls get at once.
    case "state-watch":
      return keysOf(request.group)?.changesBytes(request) ?? 0;
    case "lease-get":
      return keysOf(request.group)?.leaseBytes(request.lease) ?? SMALL_VALUE_BYTES;
    case "proposal-get":
    case "proposal-vote":
    case "proposal-withdraw":
      return SMALL_VALUE_BYTES;
    case "sites-backup":
    case "sites-export":
    case "sites-list":
    case "sites-plan":
    case "sites-switch":
    case "lease-list":
    case "proposal-list":
    case "state-conflicts":
    case "traffic-read":
    case "requests-read":
      return MAX_PAGE_BYTES;
    case "state-eventual-get":
      return MAX_READ_BYTES;
    case "state-eventual-list":
    case "state-eventual-export":
      return MAX_EVENTUAL_PAGE_BYTES;
    case "cluster-list":
      return Math.min(request.limit ?? MAX_PAGE, clusters(request.service)) * CLUSTER_BYTES;
    case "route":
      return request.question.explain ? clusters(request.question.service) * CANDIDATE_BYTES : 0;
    case "service-get":
      return clusters(request.name) * CANDIDATE_BYTES;
    case "audit-list":
    case "log-read":
    case "metrics":
    case "service-list":
      return MAX_PAGE * RECORD_BYTES;
    default:
      return 0;
  }
}
