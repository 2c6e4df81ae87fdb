/** Requests the home page from one copy as a visitor would, and names the key that fixes what it finds. */

import type { HomePageFault } from "../../../hub-core/apply/answers.ts";
import type { HomePage } from "../../../hub-core/apply/home-pages.ts";
import type { HostChange } from "../../../hub-core/apply/host-changes.ts";
import { checkOptionsOf } from "../../../hub-core/base/checks/options.ts";
import { type CheckOutcome, checkProblem, type HttpCheck } from "../../../hub-core/base/checks/outcome.ts";
import { isTunnel } from "../../../hub-core/base/network/endpoint-address.ts";
import { isExampleHost } from "../../../hub-core/base/network/public-host.ts";
import type { DurationMs } from "../../../hub-core/base/types.ts";
import { sentHost } from "../../../hub-core/services/declaration/host-header.ts";
import { exampleOf } from "../../../hub-core/services/declaration/service-hosts.ts";
import { endpointOf } from "../../../lib/proxy/endpoint.ts";
import { upstreamUrl } from "../../../lib/proxy/upstream-request.ts";

export type Ask = (check: HttpCheck, onHeaders: (headers: Pick<Headers, "get">) => void) => Promise<CheckOutcome>;
type Finding = Omit<HomePageFault, "cluster_id">;

interface Seen {
  readonly outcome: CheckOutcome;
  /** 0 without a response. */
  readonly status: number;
  readonly location: URL | null;
  readonly setsCookie: boolean;
}

const TIMEOUT_MS: DurationMs = 3_000;
const MAX_REDIRECTS = 5;
/** A copy's response to a `Host`, from worst to best. It may withhold a page for another reason. */
const GRADE = { unknown: 0, refused: 1, withheld: 2, served: 3 };

/** A copy that is merely down or slow is left to its check. */
export async function homePageFault(page: HomePage, ask: Ask): Promise<Finding | null> {
  const { host: own } = endpointOf(page.endpoint);
  if (isExample(page)) return null;
  const site = exampleOf(page.site);
  let at = urlOf(page);
  let seen = await request(page, at, ask);
  if (!seen.location) return refusalOf(page, at, seen, ask);
  const getsSite = hostSentBy(page) === site;
  const visited = new Set<string>();
  let leak: Finding | null = null;
  while (seen.location && visited.size < MAX_REDIRECTS) {
    visited.add(at.href);
    const { hostname, protocol, pathname, search, origin } = seen.location;
    if (hostname !== site) {
      if (hostname !== own && hostname !== hostSentBy(page)) break;
      const remedy = getsSite
        ? `Set the application's public URL to ${site}, because it ignores host_header`
        : "Set host_header: site";
      leak = {
        is_certain: false,
        reason: `it redirects to its own address${isTunnel(page.endpoint) ? "" : ` ${origin}`}, so its links may lead past the site. ${remedy}`,
      };
    }
    at = new URL(`${protocol}//${site}${pathname}${search}`);
    // With the cookie, a browser may get another answer.
    if (seen.setsCookie || !pathname.startsWith(page.path)) break;
    if (visited.has(at.href))
      return {
        is_certain: true,
        reason: `a redirect loop at ${at.origin}${pathname.slice(0, 100)}. ${loopRemedy(page, getsSite, hostname !== site)}`,
      };
    seen = await request(page, at, ask);
  }
  return leak;
}

/** Returns the reasons if the copies answer the request now, and none would under the new `Host`. */
export async function lostTo(
  { before, after, isCheck }: HostChange,
  askAt: (page: HomePage) => Ask,
): Promise<string[]> {
  const visit = (pages: readonly HomePage[]): Promise<(Seen & { page: HomePage })[]> =>
    Promise.all(
      pages
        .filter((page) => !isExample(page))
        .map(async (page) => ({ ...(await request(page, urlOf(page), askAt(page))), page })),
    );
  const seen = (await visit(after)).filter((each) => gradeOf(each) !== GRADE.unknown);
  const best = Math.max(...seen.map(gradeOf));
  if (seen.length === 0 || best === GRADE.served || !(await visit(before)).some((each) => gradeOf(each) > best))
    return [];
  const remedy = `Let it accept that host, or set ${isCheck ? "the check's host" : "another host_header"}`;
  return seen.map(
    ({ page, outcome }) =>
      `${page.cluster_id} refuses the host ${hostSentBy(page)}: ${problemOf(page, outcome)}. ${remedy}`,
  );
}

function gradeOf({ outcome, status }: Seen): number {
  const fault = outcome.kind === "refused" ? (outcome.fault ?? "") : "";
  if (/^(tls_|certificate_|no_answer)/.test(fault) || [400, 421, 520, 525, 526].includes(status)) return GRADE.refused;
  if (status === 403 || status === 404) return GRADE.withheld;
  return status > 0 && status < 500 ? GRADE.served : GRADE.unknown;
}

function isExample({ endpoint }: HomePage): boolean {
  return isExampleHost(endpointOf(endpoint).host) && !isTunnel(endpoint);
}

function urlOf({ site, path }: HomePage): URL {
  return new URL(`${site.endsWith(".localhost") ? "http" : "https"}://${exampleOf(site)}${path}`);
}

function problemOf({ endpoint }: HomePage, outcome: CheckOutcome): string {
  return checkProblem(outcome, isTunnel(endpoint) ? endpoint : endpointOf(endpoint).origin, TIMEOUT_MS) ?? "";
}

function loopRemedy({ endpoint }: HomePage, getsSite: boolean, namesItself: boolean): string {
  const host = getsSite === namesItself ? `Set host_header: ${getsSite ? "endpoint" : "site"}. ` : "";
  const scheme = endpoint.startsWith("https:")
    ? "On Cloudflare, the zone's SSL mode must not be Flexible"
    : "If the copy insists on https, write https:// under endpoints. Outside Cloudflare, it can trust x-forwarded-proto instead";
  return host + scheme;
}

async function refusalOf(page: HomePage, at: URL, seen: Seen, ask: Ask): Promise<Finding | null> {
  const { outcome, status } = seen;
  const fault = outcome.kind === "refused" ? (outcome.fault ?? "") : "";
  const problem = problemOf(page, outcome);
  if (["unrecorded", "unrelayed", "tls_missing", "tls_expected"].includes(fault))
    return { is_certain: true, reason: problem };
  const isTls = /^(tls|certificate)_/.test(fault) || status === 525 || status === 526;
  if ([GRADE.unknown, GRADE.served].includes(gradeOf(seen))) return null;
  const host = hostSentBy(page);
  const other = host === at.host ? "endpoint" : "site";
  // On shared hosting, the site's host may belong to another tenant.
  const headers = other === "site" ? {} : page.headers;
  const second = await request({ ...page, headers, host_header: other }, at, ask);
  const works = second.status > 0 && second.status < 400;
  const proved = `It works with host_header: ${other}`;
  if (isTls) {
    const remedy =
      "Set host_header to a name in the certificate, or ca_file to its authority. On Cloudflare, a copy outside the zone needs a public authority";
    return { is_certain: true, reason: `no valid certificate for ${host} (${problem}). ${works ? proved : remedy}` };
  }
  // An API may have no home page, and a private site forbids it.
  if (!works && status !== 400 && status !== 421) return null;
  const remedy = works ? proved : "Allow that host in the application, or set host_header";
  // A server's default page may be what answers under the other name.
  return {
    is_certain: works && status !== 403 && status !== 404,
    reason: `it refuses the host ${host} (${problem}). ${remedy}`,
  };
}

function hostSentBy({ host_header, endpoint, site }: HomePage): string {
  return sentHost(host_header, endpoint, exampleOf(site)).host ?? new URL(endpoint).host;
}

async function request(page: HomePage, at: URL, ask: Ask): Promise<Seen> {
  const { endpoint, stripped, site, ca } = page;
  const headers = {
    accept: "text/html,*/*",
    "x-forwarded-host": at.host,
    "x-forwarded-proto": at.protocol.slice(0, -1),
    ...(stripped && { "x-forwarded-prefix": stripped }),
    ...page.headers,
  };
  const check = {
    url: upstreamUrl(endpoint, { rest: at.pathname.slice(1 + stripped.length), search: at.search }),
    timeoutMs: TIMEOUT_MS,
    // No response has this status, so no body is read.
    options: checkOptionsOf({ headers, status: [0] }),
    visitor: { ...sentHost(page.host_header, endpoint, at.host), site, ca },
  };
  let given: Pick<Headers, "get"> | undefined;
  const outcome = await ask(check, (all) => {
    given = all;
  });
  const status = outcome.kind === "answered" ? outcome.status : 0;
  const location = status >= 300 && status < 400 ? given?.get("location") : null;
  return {
    outcome,
    status,
    location: location ? URL.parse(location, at.href) : null,
    setsCookie: Boolean(given?.get("set-cookie")),
  };
}
