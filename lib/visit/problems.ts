/** The errors that programs get, in the format of the API. */
import { isHttp } from "../../hub-core/base/network/endpoint-address.ts";
import type { Problem } from "../../hub-core/base/problem.ts";
import { noActiveCluster } from "../../hub-core/catalog/routing/index.ts";
import { BODY_INCOMPLETE, bodyTooLarge } from "../http/problem.ts";
import { mayRepeat } from "../proxy/decisions.ts";
import { isFaultOfEdge } from "../proxy/ending.ts";
import type { Trail } from "../proxy/trail.ts";
import { ATTEMPTS_HEADER, ERROR_HEADER, proxyLoop } from "../proxy/upstream-request.ts";
import { provenanceOf } from "./messages.ts";
import { acceptsHtml, adviceFor, errorPage, type Page } from "./pages.ts";
import type { VisitRefusal } from "./proxied-visit.ts";
import type { StatedDecision } from "./source.ts";

export interface ProblemAnswer {
  readonly status: number;
  /** Null if the client has left. */
  readonly problem: Problem | null;
  readonly headers: Record<string, string>;
}

/** Status for a client disconnect, as in nginx. It appears only in logs and metrics. */
const CLIENT_GONE = 499;
const SHOWS_SECRETS: Problem = {
  status: 405,
  code: "method_not_allowed",
  detail: "The response to TRACE would repeat the service's request_headers. Use another method.",
};

export function errorProblem(refusal: VisitRefusal): ProblemAnswer {
  const { fault, outcome } = refusal;
  const { source } = refusal.context;
  if (fault === "gone") return { status: CLIENT_GONE, problem: null, headers: attemptsOf(source.trail) };
  const problem = refusal.problem ?? problemOf(refusal);
  const headers = outcome ? provenanceOf(outcome, source) : attemptsOf(source.trail);
  return { status: problem.status, problem, headers };
}

/** A visitor learns nothing about clusters. A browser gets a site's page, and a program the error's code. */
export function pageOrProblem(refusal: VisitRefusal): Page | ProblemAnswer {
  const { visit, source } = refusal.context;
  const answer = errorProblem(refusal);
  if (!answer.problem) return answer;
  const problem = shownToVisitor(answer.problem, visit.id, adviceFor(refusal.fault));
  // A refused token is a mistake in the Worker, whose developer needs the detail.
  if (!acceptsHtml(visit) || answer.status === 401 || answer.status === 403) return { ...answer, problem };
  const page = marked(errorPage(refusal), problem, source.trail);
  // A client tries its next edge only after the problem itself. It shows the page if none is left.
  if (source.trail.attempts.length === 0 && isFaultOfEdge(problem, problem.extra?.reached))
    return {
      ...answer,
      problem: { ...problem, extra: { ...problem.extra, page: page.text, page_headers: page.headers } },
    };
  return page;
}

/** A mistake in the request keeps its detail. Any other detail is in the list of requests, under the request's id. */
function shownToVisitor(problem: Problem, id: string, advice: string): Problem {
  const { status, extra } = problem;
  if (status < 500 && status !== 404) return { ...problem, extra: { ...extra, request_id: id } };
  // With `reached`, a client knows that it may try its next edge.
  return { ...problem, detail: advice, extra: { request_id: id, reached: extra?.reached } };
}

/** Without the attempts, a client would take the page for that of a gateway, and leave an edge that works. */
export function marked(page: Page, { code }: Problem, { attempts }: Trail): Page {
  page.headers[ATTEMPTS_HEADER] = String(attempts.length);
  page.headers[ERROR_HEADER] = code;
  return page;
}

/** An error can follow an attempt whose outcome it does not know, for example after a lease has ended. */
export function attemptsOf({ attempts }: Trail): Record<string, string> {
  return attempts.length === 0 ? {} : { [ATTEMPTS_HEADER]: String(attempts.length) };
}

function problemOf({ fault, outcome, context: { visit, service, source } }: VisitRefusal): Problem {
  const { method } = visit;
  if (fault === "loop") return proxyLoop(service.name);
  if (fault === "secrets") return SHOWS_SECRETS;
  if (fault === "too-large") return bodyTooLarge(service.limits.maxRequestBytes);
  if (fault === "incomplete") return BODY_INCOMPLETE;
  if (fault === "unexpected") {
    const detail = `A ${method} request cannot have a body. Remove the body, or use POST.`;
    return { status: 400, code: "body_unexpected", detail };
  }
  // The faults above can occur before there is a decision.
  const decision = source.decision as StatedDecision;
  if (!outcome) return fault === "no-lease" ? noActiveCluster(decision.service).problem : unaddressed(decision);
  const { target, attempts, ending, answer } = outcome;
  // A session may have outlasted the drain of all clusters, which needs no decision.
  const extra = { decision_id: source.decision?.decision_id };
  if (fault === "invalid") {
    const detail = `${target.cluster_id} returned the invalid status ${answer?.status}. Expected a status between 200 and 599.`;
    return { status: 502, code: "cluster_answer_invalid", detail, extra };
  }
  const last = `${attempts === 1 ? "1 cluster was" : `${attempts} clusters were`} tried; the last, ${target.cluster_id},`;
  const warning = mayRepeat(method, ending) ? "" : "; it may still have processed the request";
  return fault === "timeout"
    ? { status: 504, code: "cluster_timeout", detail: `${last} did not answer in time${warning}`, extra }
    : { status: 502, code: "cluster_unreachable", detail: `${last} gave no answer${warning}`, extra };
}

function unaddressed({ service, decision_id, chosen: { url } }: StatedDecision): Problem {
  if (url !== null && !isHttp(url)) {
    const detail = `${service} is reached by ${new URL(url).protocol}//, and the proxy carries only HTTP. Get its address from /api/route or DNS, and connect directly`;
    return { status: 502, code: "endpoint_not_http", detail, extra: { decision_id } };
  }
  const detail = `No cluster of ${service} has an address that the edge may fetch. Private addresses require proxy.private_endpoints, and Cloudflare requires host names instead of IP addresses. A private network requires public: true in the sites file.`;
  return { status: 502, code: "cluster_unreachable", detail, extra: { decision_id } };
}
