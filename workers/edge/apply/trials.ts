/** Tries the new and changed clusters of an apply, to tell a real move from a mistyped address. */

import pLimit from "p-limit";
import { sendThroughTunnel, type Tunnels } from "../../../addons/tunnels/edge/send.ts";
import { type CheckEnv, httpCheck } from "../../../durable-objects/checks/index.ts";
import type { Failing, HomePageFault, Unserved } from "../../../hub-core/apply/answers.ts";
import type { HomePage } from "../../../hub-core/apply/home-pages.ts";
import type { HostChange } from "../../../hub-core/apply/host-changes.ts";
import type { Risk } from "../../../hub-core/apply/risks.ts";
import { checkedUrls } from "../../../hub-core/base/checks/endpoints.ts";
import { type CheckOutcome, type HttpCheck, judge } from "../../../hub-core/base/checks/outcome.ts";
import { isHttp, isTunnel } from "../../../hub-core/base/network/endpoint-address.ts";
import type { DurationMs } from "../../../hub-core/base/types.ts";
import type { ClusterRecord } from "../../../hub-core/base/wire/catalog.ts";
import { asVisitor, type ServiceHosts } from "../../../hub-core/services/declaration/service-hosts.ts";
import { requestOf } from "../../../lib/checks/request.ts";
import { withDeadline } from "../../../lib/deadline.ts";
import { USER_AGENT } from "../../../lib/version.ts";
import { type Ask, homePageFault, lostTo } from "./home-page.ts";

/** A Worker may wait for six responses at a time, and make only so many requests in all. */
const AT_ONCE = 5;
const MAX_TRIALS = 500;
/** No further trial starts after this time. */
const ALL_WITHIN_MS: DurationMs = 10_000;
const MAX_TIMEOUT_MS: DurationMs = 5_000;
/** A warning must not make a large apply slow. The hubs check the other clusters seconds later. */
const MAX_WARNINGS = 2 * AT_ONCE;
const HOME_PAGES_WITHIN_MS: DurationMs = 5_000;
const NOT_TRIED = "not tried, because too many clusters change at once";

/** The trials of one call. It repeats no check when it has to plan again. */
export class Trials {
  readonly #turns = pLimit(AT_ONCE);
  readonly #outcomes = new Map<string, ReturnType<typeof httpCheck>>();
  readonly #env: CheckEnv;
  #homePages: Promise<HomePageFault[]> | undefined;
  /** The hosts in the declaration that is tried. */
  hosts: ServiceHosts = new Map();
  #deadline: number | null = null;

  constructor(env: CheckEnv) {
    this.#env = env;
  }

  /** Returns the services of which no cluster passes. */
  async unserved(risks: readonly Risk[]): Promise<Unserved[]> {
    const found = await Promise.all(
      risks.map(async ({ untried, reasons, fallback: _, ...risk }) => {
        const problems = untried.map(async (record) => {
          const problem = await this.#problemOf(record);
          if (problem !== null) throw new Error(`${record.clusterId}: ${problem}`);
        });
        try {
          await Promise.any(problems);
          return [];
        } catch (error) {
          const failed = (error as AggregateError).errors.map(({ message }: Error) => message);
          return [{ ...risk, reasons: [...reasons, ...failed] }];
        }
      }),
    );
    return found.flat();
  }

  /** Call after `unserved`, which needs the trials more. */
  async failing(records: readonly ClusterRecord[]): Promise<Failing[]> {
    const found = records.slice(0, MAX_WARNINGS).map(async (record) => {
      const reason = await this.#problemOf(record);
      return reason === null || reason === NOT_TRIED ? [] : [{ cluster_id: record.clusterId, reason }];
    });
    return (await Promise.all(found)).flat();
  }

  homePages(pages: readonly HomePage[], tunnels: Tunnels | null): Promise<HomePageFault[]> {
    const askAt = this.#asker(tunnels);
    const visit = async (page: HomePage): Promise<HomePageFault[]> => {
      const fault = await this.#turns(() => homePageFault(page, askAt(page)));
      return fault ? [{ cluster_id: page.cluster_id, ...fault }] : [];
    };
    this.#homePages ??= Promise.all(pages.map(visit)).then((found) => found.flat());
    return this.#homePages;
  }

  /** Returns the services whose copies work, and refuse their new `Host`. */
  async refusing(changes: readonly HostChange[], tunnels: Tunnels | null): Promise<Unserved[]> {
    const askAt = this.#asker(tunnels);
    const inTurn =
      (page: HomePage): Ask =>
      (probe, onHeaders) =>
        this.#turns(() => askAt(page)(probe, onHeaders));
    const found = changes.map(async (change) => {
      const reasons = await lostTo(change, inTurn);
      return reasons.length > 0 ? [{ service: change.service, hosts: change.hosts, reasons }] : [];
    });
    return (await Promise.all(found)).flat();
  }

  #asker(tunnels: Tunnels | null): (page: HomePage) => Ask {
    const deadline = Date.now() + HOME_PAGES_WITHIN_MS;
    return (page) => async (probe, onHeaders) => {
      if (Date.now() > deadline) return { kind: "timeout" };
      return isTunnel(page.endpoint)
        ? askThroughTunnel(tunnels, page)(probe, onHeaders)
        : check(probe, this.#env, onHeaders);
    };
  }

  /** A check at another address says nothing about the endpoints, so one of them must answer too. */
  async #problemOf(record: ClusterRecord): Promise<string | null> {
    const { healthCheck, checkOptions: options, endpoints } = record;
    const urls = endpoints.map(({ url }) => url).filter(isHttp);
    if (healthCheck) {
      const { url, timeoutMs } = healthCheck;
      const check = { timeoutMs: Math.min(timeoutMs, MAX_TIMEOUT_MS), options };
      let problem: string | null = null;
      for (const each of checkedUrls(url, urls).keys()) {
        problem = await this.#try(record, { url: each, ...check }, 0);
        if (problem === null) break;
      }
      if (problem !== null || urls.some((each) => new URL(each).origin === new URL(url).origin)) return problem;
    }
    // Any page shows that the application is there, also a 404 or a sign-in.
    const problems = await Promise.all(urls.map((url) => this.#try(record, { url, timeoutMs: MAX_TIMEOUT_MS }, 500)));
    return problems.includes(null) ? null : (problems[0] ?? "it has no HTTP endpoint");
  }

  /** Returns null if the probe passes, or gets a status below `acceptsBelow`. */
  #try(record: ClusterRecord, plain: HttpCheck, acceptsBelow: number): Promise<string | null> {
    const probe = asVisitor(plain, record, this.hosts);
    return this.#turns(async () => {
      const key = JSON.stringify(probe);
      this.#deadline ??= Date.now() + ALL_WITHIN_MS;
      const isLate = Date.now() > this.#deadline || this.#outcomes.size >= MAX_TRIALS;
      if (isLate && !this.#outcomes.has(key)) return NOT_TRIED;
      const asked = this.#outcomes.getOrInsertComputed(key, () => check(probe, this.#env));
      const outcome = await asked;
      if (outcome.kind === "answered" && outcome.status < acceptsBelow) return null;
      const { state, detail } = judge(outcome, probe);
      return state === "critical" ? detail : null;
    });
  }
}

async function check(probe: HttpCheck, env: CheckEnv, onHeaders?: Parameters<Ask>[1]): ReturnType<typeof httpCheck> {
  // Only workerd has this module, and Node loads the edge's code too, for the OpenAPI document.
  const { connect } = await import("cloudflare:sockets");
  return httpCheck(probe, connect, env, onHeaders);
}

/** Only the agent knows why a connection fails, and its check reports that. */
export function askThroughTunnel(tunnels: Tunnels | null, { cluster_id, endpoint, ca }: HomePage): Ask {
  return (check, onHeaders) =>
    withDeadline<CheckOutcome>(check.timeoutMs, async (signal) => {
      const { host, ...headers } = requestOf(check, `${USER_AGENT} mpreg-health-check`).headers;
      const { pathname, search } = new URL(check.url);
      const site = host ? { site: { scheme: headers["x-forwarded-proto"] ?? "https", authority: host } } : {};
      const rules = { host_header: check.visitor?.servername ? "site" : undefined, ca };
      const startedAt = Date.now();
      const response = await sendThroughTunnel(
        tunnels && { ...tunnels, ...site, rules },
        { cluster_id, url: endpoint },
        { rest: pathname.slice(1), search },
        { method: "GET", headers: new Headers(headers), signal, redirect: "manual" },
        false,
      );
      response.body?.cancel().catch(() => undefined);
      onHeaders(response.headers);
      return { kind: "answered", status: response.status, latencyMs: Date.now() - startedAt };
    }).catch((): CheckOutcome => ({ kind: "refused", fault: "failed" }));
}
