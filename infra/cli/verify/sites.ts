/** Visits sites as a visitor does, through their DNS records, certificates and the rules of their zone. */
import { reasonOf } from "../../../client/errors.ts";
import type { Declaration } from "../../../client/sites.ts";
import { APPLY_WITHIN_MS } from "../../../client/timeouts.ts";
import { fetchAsMpreg } from "../../../client/user-agent.ts";
import type { HomePageFault } from "../../../hub-core/apply/answers.ts";
import { cloudflareRefusal } from "../../../lib/http/cloudflare-refusal.ts";
import { callOk, type Target } from "../../base/api.ts";
import { IN_A_LOOP, LOOP_STATUS } from "../../base/rollout/spreading.ts";
import { type Check, type Finding, failed, failureAt, messageOf, ok } from "./check.ts";
import { mapConcurrently, type Session } from "./session.ts";

const CALL_TIMEOUT_MS = 10_000;
const MAX_REDIRECTS = 20;
/** Distinguishes the site script's 404 from the application's. */
const UNKNOWN_SITE = "<title>No such site</title>";

export const sites: Check = {
  expected:
    "each site reaches MPREG, and one of its clusters answers with a status below 500. No copy loops, refuses its host or has a bad certificate",
  advice:
    "A new host may need some minutes for its DNS record and its certificate. mpreg sites shows whether its clusters are healthy.",
  async run(session) {
    const urls = session.options.sites;
    const visits = await mapConcurrently(urls, (url) => session.eventually(() => visit(url)).catch(failureAt(url)));
    const faults = await homePages(session).catch((error: unknown): Finding[] => [
      { status: "skipped", found: `the copies' home pages were not requested: ${messageOf(error)}` },
    ]);
    const found = [...visits, ...faults];
    return found.length > 0 ? found : [{ status: "skipped", found: "no site was given with --site" }];
  },
};

/** A dry run of what is applied makes the edge request the home page from each copy. */
export async function homePageFaults(edge: Target, namespaces: readonly string[]): Promise<HomePageFault[]> {
  const found = await mapConcurrently([...new Set(namespaces)], async (namespace) => {
    const { declaration } = await callOk(edge, ({ api }) => api.sites.export.$get({ query: { namespace } }));
    const asked = {
      header: { prefer: "home-pages" },
      json: { declaration: declaration as Declaration, dry_run: true },
    };
    return (
      (await callOk(edge, ({ api }) => api.sites.apply.$post(asked), { timeoutMs: APPLY_WITHIN_MS })).home_pages ?? []
    );
  });
  return found.flat();
}

async function homePages(session: Session): Promise<Finding[]> {
  const listed = await session.call(({ api }) => api.sites.$get({ query: {} }));
  const faults = await homePageFaults(
    session.options.edges[0],
    listed.sites.map(({ namespace }) => namespace),
  );
  return faults.map(({ cluster_id, reason, is_certain }) => ({
    status: is_certain ? "failed" : "warning",
    found: `the home page of ${cluster_id}: ${reason}`,
    advice: "Correct the sites file or the copy, and run mpreg apply.",
  }));
}

async function visit(url: string): Promise<Finding> {
  const looped = await answerOf(url, IN_A_LOOP);
  if (looped.status !== LOOP_STATUS) throw new Error(`something other than MPREG answered ${looped.status}`);
  const startedAt = Date.now();
  const cookies = new Map<string, string>();
  for (let at = new URL(url), redirects = 0; redirects < MAX_REDIRECTS; redirects++) {
    const { status, headers } = await answerOf(
      at.href,
      cookies.size > 0 ? { cookie: [...cookies.values()].join("; ") } : {},
    );
    if (status >= 500) throw new Error(`the answer was ${status}`);
    const found = `${url} answered ${status} in ${Date.now() - startedAt} ms`;
    if (status === 400 || status === 421)
      return {
        status: "warning",
        found,
        advice: "The application may refuse the host. Allow it there, or set host_header.",
      };
    const location = status >= 300 && status < 400 ? headers.get("location") : null;
    const next = location !== null && URL.canParse(location, at.href) ? new URL(location, at) : null;
    if (next?.origin !== at.origin) return ok(found);
    for (const cookie of headers.getSetCookie()) cookies.set(cookie.replace(/=.*/, ""), cookie.replace(/;.*/, ""));
    at = next;
  }
  return failed(
    `${url} is a redirect loop`,
    "Set host_header: site, and write https:// under endpoints if the copies insist on it. On Cloudflare, the zone's SSL mode must not be Flexible.",
  );
}

async function answerOf(url: string, headers: Record<string, string> = {}): Promise<Response> {
  const signal = AbortSignal.timeout(CALL_TIMEOUT_MS);
  const response = await fetchAsMpreg(url, { headers, signal, redirect: "manual" }).catch((error: unknown) => {
    throw new Error(reasonOf(error));
  });
  const { status } = response;
  const text = status >= 400 ? await response.text() : "";
  if (!response.bodyUsed) await response.body?.cancel();
  const refusal = cloudflareRefusal(response, text);
  if (refusal) throw new Error(`the answer was ${status}, ${refusal}`);
  if (text.includes(UNKNOWN_SITE)) throw new Error("MPREG has no site for this host: run mpreg apply");
  return response;
}
