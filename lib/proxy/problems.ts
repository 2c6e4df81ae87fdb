/** The errors of the proxy, at an edge and in the agent. */
import { isHttp } from "../../hub-core/base/network/endpoint-address.ts";
import type { Problem } from "../../hub-core/base/problem.ts";
import { noActiveCluster, type RouteAnswer, type RouteTarget } from "../../hub-core/catalog/routing/index.ts";
import { BODY_INCOMPLETE, bodyTooLarge } from "../http/problem.ts";
import { mayRepeat } from "./decisions.ts";
import type { Outcome } from "./failover.ts";
import type { Failure } from "./pipeline.ts";

interface Refused {
  readonly method: string;
  readonly maxRequestBytes: number;
  /** The latest routing decision. A faulty body can be refused before there is one. */
  readonly decision: Decided | undefined;
}

type Decided = Pick<RouteAnswer, "service" | "decision_id"> & { readonly chosen: Pick<RouteTarget, "url"> };

export function problemOf(failure: Exclude<Failure, "gone">, outcome: Outcome | null, refused: Refused): Problem {
  const { method, maxRequestBytes } = refused;
  if (failure === "too-large") return bodyTooLarge(maxRequestBytes);
  if (failure === "incomplete") return BODY_INCOMPLETE;
  if (failure === "unexpected") {
    const detail = `A ${method} request cannot have a body. Remove the body, or use POST.`;
    return { status: 400, code: "body_unexpected", detail };
  }
  const decision = refused.decision as Decided;
  if (!outcome) return failure === "no-lease" ? noActiveCluster(decision.service).problem : unaddressed(decision);
  const { target, attempts, ending, answer } = outcome;
  const extra = { decision_id: decision.decision_id };
  if (failure === "invalid") {
    const detail = `${target.cluster_id} returned the invalid status ${answer?.status}. Expected a status between 200 and 599.`;
    return { status: 502, code: "cluster_answer_invalid", detail, extra };
  }
  const last = `${attempts === 1 ? "1 cluster was" : `${attempts} clusters were`} tried; the last, ${target.cluster_id},`;
  const warning = mayRepeat(method, ending) ? "" : "; it may still have processed the request";
  return failure === "timeout"
    ? { status: 504, code: "cluster_timeout", detail: `${last} did not answer in time${warning}`, extra }
    : { status: 502, code: "cluster_unreachable", detail: `${last} gave no answer${warning}`, extra };
}

function unaddressed({ service, decision_id, chosen: { url } }: Decided): Problem {
  if (url !== null && !isHttp(url)) {
    const detail = `${service} is reached by ${new URL(url).protocol}//, and the proxy carries only HTTP. Get its address from /api/route or DNS, and connect directly`;
    return { status: 502, code: "endpoint_not_http", detail, extra: { decision_id } };
  }
  const detail = `No cluster of ${service} has an address that the edge may fetch. Private addresses require proxy.private_endpoints, and Cloudflare requires host names instead of IP addresses. A private network requires public: true in the sites file.`;
  return { status: 502, code: "cluster_unreachable", detail, extra: { decision_id } };
}
