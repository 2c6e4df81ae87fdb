/**
 * The table of the differences in how a site, `mpreg.fetch` and plain `/proxy` treat a request. `VisitRules` and the
 * pipeline's `PassageRules` explain the rows, and the three columns follow. Each column is a constant of its own, so that
 * a script contains only the code that its columns name.
 */

import type { Outcome } from "../proxy/failover.ts";
import type { Upload } from "../proxy/payload.ts";
import type { PassageRules } from "../proxy/pipeline.ts";
import { ADDRESS_HEADER } from "../proxy/upstream-request.ts";
import { withMeasuredLength } from "./measured.ts";
import { type AnswerHeaders, appendVisitor, type Mapping, onlyVisitor, provenanceOf } from "./messages.ts";
import { atOwnOrigin, redirectToRoot, repairedRedirect } from "./own-origin.ts";
import { errorPage, type Page } from "./pages.ts";
import { isolatedUnderPrefix, redirectUnderPrefix } from "./prefixed.ts";
import { errorProblem, type ProblemAnswer, pageOrProblem } from "./problems.ts";
import type { VisitRefusal } from "./proxied-visit.ts";
import { Sampling } from "./sampling.ts";
import type { VisitSource } from "./source.ts";
import type { Visit } from "./visit.ts";

/** `E` is the error that the visitor gets instead of a cluster's response. */
export interface VisitRules<E = unknown> extends PassageRules {
  // The request to the cluster

  /**
   * The client's headers that are dropped because applications believe them.
   * - `all`: those of any proxy, and the service's `request_headers`, also when they are spelled with underscores.
   * - `forwardedOnCloudflare`: those that name a host or a URL, but only where no proxy of the operator can be in front.
   */
  readonly forgedHeaders: "all" | "forwardedOnCloudflare";
  /** Whether Cloudflare's `cf-*` headers reach the cluster. `cf-connecting-ip` is always replaced or removed. */
  readonly keepsCfHeaders: boolean;
  /** Whether the transport gets the visitor's `Host`. */
  readonly keepsHost: boolean;
  /** Returns `X-Forwarded-For`. Null leaves `earlier`, which is the value that has arrived. */
  readonly forwardedFor: (address: string, earlier: string | null) => string | null;
  /** The headers that contain only the visitor's address. */
  readonly addressHeaders: readonly string[];
  /** Whether the cluster gets `X-Forwarded-Prefix`. */
  readonly sendsPrefix: boolean;
  /**
   * The header that counts passes through a proxy. `Via` makes nginx stop compressing its responses. The client removes
   * `x-mpreg-hops`, but everything passes the other two on, so a loop of any mix ends.
   */
  readonly loopMark: "x-mpreg-hops" | "mpreg-hops" | "via";
  /** Gives a chunked upload a length. With null, it is streamed. */
  readonly chunkedUploads: ((upload: Upload, visit: Visit) => Upload) | null;

  // Choosing and sending. A site's values from `affinity` to `slowRead` need the source's `health`.

  /** Whether a service's `affinity` keeps a visitor at one endpoint. The router itself reads a sticky header. */
  readonly affinity: "cookie" | "none";
  /** Whether the visitor's address chooses among equally good clusters. Otherwise chance does. */
  readonly spreadsByAddress: boolean;
  /** Whether clusters are tried when the checks of all fail. */
  readonly triesLastResorts: boolean;
  /** Whether a request that has no cluster left waits for a newer catalog. */
  readonly awaitsCatalog: boolean;
  /** Whether the hubs' verdicts reorder endpoints. An isolate's own ejections always do. */
  readonly takesCautions: boolean;
  /** Reports some attempts to the hubs, which judge endpoints and canaries by them. */
  readonly sampling: typeof Sampling | null;
  /** Whether `SlowRead` advises the hedging of a read. */
  readonly slowRead: "checked" | "hedged";
  /** Whether a self-hosted edge tests the connection before every write, so that writes fail over as on Cloudflare. */
  readonly provesEveryWrite: boolean;
  /** Whether an isolate tells one failing page from a failing endpoint. */
  readonly tellsPagesApart: boolean;

  // The response to the visitor

  /** Returns the `Location` for the visitor. Null leaves it as it is. */
  readonly redirects: (location: string, mapping: Mapping) => string | null;
  /** Changes the cookies, and the headers that concern a whole origin. */
  readonly scope: ((headers: AnswerHeaders, mapping: Mapping) => void) | null;
  /** Returns the headers that name the cluster and the decision. */
  readonly provenance: ((outcome: Outcome, source: VisitSource) => Record<string, string>) | null;
  readonly errors: (refusal: VisitRefusal) => E;

  // Counting. `countsBrokenBodies` needs `health` too.

  /** Whether a request with `x-mpreg-position` counts as one whose caller has picked its cluster. */
  readonly positionSteers: boolean;
}

/** A visitor of a site. */
export const SITE_RULES: VisitRules<Page> = {
  forgedHeaders: "all",
  keepsCfHeaders: true,
  keepsHost: true,
  forwardedFor: onlyVisitor,
  addressHeaders: ["x-real-ip"],
  sendsPrefix: true,
  loopMark: "x-mpreg-hops",
  chunkedUploads: withMeasuredLength,

  affinity: "cookie",
  spreadsByAddress: true,
  triesLastResorts: true,
  awaitsCatalog: true,
  takesCautions: true,
  sampling: Sampling,
  slowRead: "checked",
  provesEveryWrite: false,
  tellsPagesApart: true,
  resendsReads: true,

  redirects: repairedRedirect,
  scope: null,
  provenance: null,
  errors: errorPage,
  hidesCloudflareErrors: true,
  passesAnyStatus: true,

  positionSteers: false,
  countsBrokenBodies: true,
};

/** A visitor whose request a Worker passes on with `mpreg.fetch`. */
export const FETCH_RULES: VisitRules<ProblemAnswer | Page> = {
  forgedHeaders: "all",
  keepsCfHeaders: true,
  keepsHost: false,
  forwardedFor: onlyVisitor,
  // A copy that is a Worker does not get `x-real-ip`.
  addressHeaders: ["x-real-ip", ADDRESS_HEADER],
  sendsPrefix: false,
  loopMark: "mpreg-hops",
  chunkedUploads: withMeasuredLength,

  affinity: "cookie",
  spreadsByAddress: true,
  triesLastResorts: true,
  awaitsCatalog: false,
  takesCautions: true,
  sampling: Sampling,
  slowRead: "checked",
  provesEveryWrite: true,
  tellsPagesApart: true,
  resendsReads: true,

  redirects: redirectToRoot,
  scope: atOwnOrigin,
  provenance: provenanceOf,
  errors: pageOrProblem,
  hidesCloudflareErrors: true,
  passesAnyStatus: false,

  positionSteers: false,
  countsBrokenBodies: true,
};

/** A caller of plain `/proxy`, at an edge or in the agent. */
export const PROXY_RULES: VisitRules<ProblemAnswer> = {
  forgedHeaders: "forwardedOnCloudflare",
  keepsCfHeaders: false,
  keepsHost: false,
  forwardedFor: appendVisitor,
  addressHeaders: [ADDRESS_HEADER],
  sendsPrefix: false,
  loopMark: "via",
  chunkedUploads: null,

  affinity: "none",
  spreadsByAddress: false,
  triesLastResorts: false,
  awaitsCatalog: false,
  takesCautions: false,
  sampling: null,
  slowRead: "hedged",
  provesEveryWrite: false,
  tellsPagesApart: false,
  resendsReads: false,

  redirects: redirectUnderPrefix,
  scope: isolatedUnderPrefix,
  provenance: provenanceOf,
  errors: errorProblem,
  hidesCloudflareErrors: false,
  passesAnyStatus: false,

  positionSteers: true,
  countsBrokenBodies: false,
};
