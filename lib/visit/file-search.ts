/**
 * Gets a file from another build if the visitor's cluster lacks it. Nothing in a request names the build of its page, which
 * may have been open for days or come from a cache. So the builds are asked in turn.
 */

import type { DurationMs } from "../../hub-core/base/types.ts";
import type { Send } from "../proxy/attempt.ts";
import type { Target } from "../proxy/candidates.ts";
import { isFromCache } from "../proxy/ending.ts";
import { type Call, firstAnswer, type Outcome } from "../proxy/failover.ts";
import { keyOf } from "../proxy/outliers.ts";
import { NO_BODY } from "../proxy/payload.ts";
import type { Answer } from "../proxy/transport.ts";
import { stickyKeyOf } from "./affinity.ts";
import { hasFile, isCode } from "./build-files.ts";
import { latestPage } from "./moves.ts";
import type { VisitContext } from "./proxied-visit.ts";
import { type Builds, endpointsByBuild, type Release } from "./release.ts";
import { healthOf } from "./source.ts";

/** Bounds the requests that a scanner can cause with one of its own. */
const MAX_BUILDS_ASKED = 3;
/** A second endpoint of a build is asked only if the first one fails. */
const MAX_ATTEMPTS = 2;
/** A browser asks for the scripts of a page within this time. Later requests may come from another tab. */
const LOADING_MS: DurationMs = 5_000;
/** A bundler has put a hash into the path, as in `app-Bx3k9aQz.js` and `main.3f9c2ab1.css`, or does so for the whole folder. */
const HASHED =
  /[-.]((?![-a-z]{8}|[a-z]+-\d+\.)[\w-]{8}|[\da-f]{8,})\.[\w.]+$|\/[\da-f]{16,}\.\w+$|\/_(next\/(static|data)|app\/immutable|nuxt|astro)\//;

export interface FileSearch<A> {
  /** The response of the build that has the file, or null. */
  readonly found: (Outcome<A> & { readonly answer: A }) | null;
  /** False if a build that may have the file has not answered. */
  readonly isComplete: boolean;
  /** The attempts of the request, including those before the search. */
  readonly attempts: number;
  /** True if a canary must blame the lack on the visitor's version. */
  readonly isOwnCode: boolean;
}

/** `lacking` is the outcome whose response lacks the file. Returns null unless the clusters run several builds. */
export type FileSearcher = <A extends Answer>(
  context: VisitContext,
  call: Call<A>,
  lacking: Outcome,
) => Promise<FileSearch<A> | null>;

export function fileSearcher(findRelease: () => Release | null | Promise<Release | null>): FileSearcher {
  return async (context, call, lacking) => {
    const release = await findRelease();
    if (!release) return null;
    const search = await askBuilds(context, release, call, lacking);
    return { ...search, isOwnCode: lacksOwnCode(context, release.builds, lacking, search) };
  };
}

/** The search ends with the service's timeout. */
async function askBuilds<A extends Answer>(
  { visit, service, source }: VisitContext,
  release: Release,
  call: Call<A>,
  lacking: Outcome,
): Promise<Omit<FileSearch<A>, "isOwnCode">> {
  const { method, gone, transport, now, limits } = call;
  const { stats, trail } = source;
  const health = healthOf(source);
  const visitor = stickyKeyOf(visit);
  const own = lacking.target.cluster_id;
  const byBuild = endpointsByBuild(release, own, Date.now());
  // A cache may have kept the response of another build.
  if (!(lacking.answer && isFromCache(lacking.answer))) byBuild.delete(release.builds.get(own)?.build ?? "");
  // A version without a share may be unreleased. Only one of its own pages can have named a file with a hash.
  const mayBeAsked = ([first]: readonly Target[]): boolean =>
    !first || (health.withheldBy(first.cluster_id) ?? "stopped") === "stopped" || HASHED.test(visit.path);
  const isWithheld = ([first]: readonly Target[]): number =>
    Number(!first || health.withheldBy(first.cluster_id) !== null);
  const isEjected = (target: Target): number =>
    Number(health.endpoints.cautionOf(target, Date.now())?.state === "ejected");
  // A stopped version comes last, so that it serves only the files that no other has.
  const builds = [...byBuild.values()].filter(mayBeAsked).sort((a, b) => isWithheld(a) - isWithheld(b));

  const send: Send<A> = (target, { signal }) =>
    transport.send(target, signal, { payload: NO_BODY, fence: undefined, needsProof: false });
  const endsAt = (trail.attempts[0]?.askedAt ?? now()) + limits.timeoutMs;
  let isComplete = builds.length <= MAX_BUILDS_ASKED;
  let { attempts } = lacking;
  for (const endpoints of builds.slice(0, MAX_BUILDS_ASKED)) {
    const named = endpoints
      .filter((target) => !stats.outliers.isOut(keyOf(target), true, now(), visitor))
      .sort((a, b) => isEjected(a) - isEjected(b));
    const left = { ...limits, timeoutMs: endsAt - now(), maxAttempts: Math.min(MAX_ATTEMPTS, limits.maxAttempts) };
    if (named.length === 0 || left.timeoutMs <= 0 || gone?.aborted) {
      isComplete = false;
      continue;
    }
    // The call has no observer and no trail, because a missing file is neither a sample of that build nor a retry.
    const outcome = await firstAnswer(
      { method, isUpgrade: false, gone, transport, now, limits: left },
      NO_BODY,
      {
        named: named.slice(0, MAX_ATTEMPTS),
        others: async () => [],
        stats: { outliers: stats.outliers },
        page: visit.path,
        visitor,
        mayEject: service.mayEject,
        budgetOf: service.namespace,
      },
      send,
    );
    const { answer, ending } = outcome;
    attempts += outcome.attempts;
    if (answer && hasFile(answer)) return { found: { ...outcome, answer, attempts }, isComplete, attempts };
    if (answer) transport.discard(answer);
    isComplete &&= ending === "answered";
  }
  return { found: null, isComplete, attempts };
}

/** Whether the build at `target` lacks a script or a style of its own (CANARY-10). It is true at most once for each page. */
function lacksOwnCode(
  context: VisitContext,
  builds: Builds,
  { target, answer }: Outcome,
  { found, isComplete }: Pick<FileSearch<unknown>, "found" | "isComplete">,
): boolean {
  const { visit, source } = context;
  if (!isCode(visit) || (answer && isFromCache(answer)) || !healthOf(source).hasCanary()) return false;
  const referer = visit.headers.get("referer");
  const page = latestPage(context);
  const isNowhere = !found && isComplete;
  // A browser's page may come from a build that is gone.
  if (!page || builds.get(page.cluster)?.build !== builds.get(target.cluster_id)?.build)
    return isNowhere && referer === null;
  const isLoading = Date.now() - page.at <= LOADING_MS && (!referer || URL.parse(referer)?.pathname === page.path);
  if (page.isBroken || !(isNowhere || isLoading)) return false;
  page.isBroken = true;
  return true;
}
