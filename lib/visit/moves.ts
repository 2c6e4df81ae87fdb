/**
 * Tells the refusals that a move may explain from those of a bad version (CANARY-10). A canary moves visitors who hold the pages
 * and sessions of the other version, and a good version refuses their requests too.
 */

import { BoundedMap } from "../../hub-core/base/bounded-map.ts";
import type { Millis } from "../../hub-core/base/types.ts";
import type { Target } from "../proxy/candidates.ts";
import { isFromCache } from "../proxy/ending.ts";
import type { Outliers } from "../proxy/outliers.ts";
import type { Answer } from "../proxy/transport.ts";
import { stickyKeyOf } from "./affinity.ts";
import { isBuildFile, isHtml, isNavigation } from "./build-files.ts";
import type { VisitContext } from "./proxied-visit.ts";
import { healthOf } from "./source.ts";
import type { Visit } from "./visit.ts";

/** The headers in which a client returns something that it has got, or names the page that it acts for. */
const OF_EARLIER_RESPONSE = /cookie|authorization|referer|session|token|-key$/;
/** A segment that may name a session or a job. */
const ID = /\/(?=[^/]*\d)[^/]{8}/;
const MAX_VISITORS = 2_048;

interface LoadedPage {
  readonly cluster: string;
  readonly path: string;
  readonly at: Millis;
  /** True once a missing file has been blamed on the page's build. */
  isBroken?: boolean;
}

/** The latest page of each visitor during a canary. The key is a service's outliers, because they outlast the catalog. */
const loaded = new WeakMap<Outliers, BoundedMap<string, LoadedPage>>();

/** Whether the request may depend on an earlier response, so that a move explains its refusal with `status`. */
export function mayStemFromMove(visit: Visit, status: number): boolean {
  const { method, path, search, headers } = visit;
  if (method !== "GET" && method !== "HEAD") return true;
  // A page that needs a session asks for a sign-in, but it exists.
  if (status === 404 && isNavigation(visit)) return false;
  return (
    isBuildFile(visit) || search !== "" || ID.test(path) || headers.names.some((name) => OF_EARLIER_RESPONSE.test(name))
  );
}

export function notePage({ visit, source }: VisitContext, { cluster_id }: Target, answer: Answer): void {
  const { method, path, headers } = visit;
  // A script that fetches HTML still belongs to its own build.
  const mayBePage = method === "GET" && (headers.get("sec-fetch-dest") === null || isNavigation(visit));
  // A cached page may come from any build.
  if (!mayBePage || !isHtml(answer) || isFromCache(answer) || !healthOf(source).hasCanary()) return;
  const { outliers } = source.stats;
  const pages = loaded.get(outliers) ?? new BoundedMap(MAX_VISITORS);
  loaded.set(outliers, pages);
  pages.renew(stickyKeyOf(visit), { cluster: cluster_id, path, at: Date.now() });
}

export function latestPage({ visit, source }: VisitContext): LoadedPage | undefined {
  return loaded.get(source.stats.outliers)?.get(stickyKeyOf(visit));
}
