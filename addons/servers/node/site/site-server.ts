/** Gives the requests of a Node server to the site Worker's code. */

import { CF_HEADER, SCHEME_HEADER } from "../../../../hub-core/sites/site-hosts.ts";
import { escapedBytes, type HeaderList } from "../../../../infra/base/http/header-list.ts";
import { type Incoming, ownAnswer } from "../../../../infra/base/http/incoming.ts";
import { allowsBody } from "../../../../infra/base/http/message-reader.ts";
import { ClusterAnswer } from "../../../../infra/base/http/transport.ts";
import { requestIdOf } from "../../../../lib/http/request-id.ts";
import { type Page, plainPage } from "../../../../lib/visit/pages.ts";
import type { SiteEnv } from "../../../../workers/site/env.ts";
import { visitFrom } from "../../../../workers/site/visit.ts";
import type { Visitor } from "../../../../workers/site/visitor.ts";
import { siteWorker } from "../../../../workers/site/worker.ts";
import type { AccessLog } from "./access-log.ts";
import { prepareEarlyAnswer } from "./early-answer.ts";
import { type Network, NodeVisitor } from "./node-visitor.ts";
import { asForwarded, behindProxies } from "./trusted-proxies.ts";

/** A repeated `Host` fails this too, because its values are joined with a comma. */
const AUTHORITY = /^([\w.-]*|\[[\da-f:.]+\])(:\d*)?$/i;
const ABSOLUTE_FORM = /^https?:\/\/([^/?#]*)\/?(.*)$/i;
const BACKGROUND = { waitUntil: (work: Promise<unknown>): void => void work.catch(console.error) };

export class SiteServer {
  readonly #worker = siteWorker();
  readonly #network: Network;
  readonly #corrected: ReturnType<typeof behindProxies>;
  readonly #accessLog: AccessLog | undefined;
  #env: SiteEnv;

  constructor(env: SiteEnv, network: Network, trustedProxies: readonly string[], accessLog?: AccessLog) {
    this.#accessLog = accessLog;
    this.#env = env;
    this.#network = network;
    this.#corrected = behindProxies(trustedProxies);
  }

  /** `socket` is the name of the listening socket. The edge and Caddy name the visitor and the scheme in headers. */
  async serve(incoming: Incoming, socket: string): Promise<void> {
    if (socket === "caddy" && incoming.awaitsContinue) {
      // Caddy sends `100 Continue` itself. Version 2.6 crashes if an empty response, such as a redirect, overtakes that.
      incoming.awaitsContinue = false;
      await incoming.body?.begun();
    }
    const isFromEdge = socket === "edge";
    const { method, target, headers, address } = incoming;
    // RFC 9112 §3.2.2: a whole URL replaces `Host`.
    const absolute = target[0] === "/" ? null : ABSOLUTE_FORM.exec(target);
    const authority = absolute?.[1] ?? headers.get("host") ?? "";
    const written = absolute ? `/${absolute[2]}` : target;
    const path = written === "*" && method === "OPTIONS" ? "/" : written;
    if (method === "CONNECT") return send(incoming, plainPage(405, requestIdOf(headers)), socket);
    if (path[0] !== "/" || !AUTHORITY.test(authority))
      return send(incoming, plainPage(400, requestIdOf(headers)), socket);
    let visitor: Visitor<ClusterAnswer> | undefined;
    const visitorOf = (): Visitor<ClusterAnswer> => {
      const scheme = isFromEdge && headers.get(SCHEME_HEADER) === "https" ? "https" : "http";
      const cf = isFromEdge ? (JSON.parse(headers.get(CF_HEADER) ?? "{}") as Request["cf"]) : { clientIp: address };
      const visit = visitFrom(
        { url: `${scheme}://${authority}${escapedBytes(path)}`, method, cf } as Request,
        headers,
        this.#env,
      );
      const seen = socket === "caddy" ? asForwarded(visit) : this.#corrected(visit);
      visitor = new NodeVisitor(incoming, seen, written, this.#network);
      return visitor;
    };
    const answer = await this.#worker.respond(visitorOf, this.#env, BACKGROUND);
    await send(incoming, answer, socket);
    if (this.#accessLog)
      incoming.whenDone(() => visitor && this.#accessLog?.add(incoming, visitor.visit, visitor.trail));
  }

  /** Takes the supervisor's list of regions, and updates the catalog if that is due. */
  refresh(regions: string): Promise<void> {
    if (regions !== this.#env.MPREG_SITE_REGIONS) this.#env = { ...this.#env, MPREG_SITE_REGIONS: regions };
    return this.#worker.scheduled(null, this.#env, BACKGROUND);
  }
}

/** Caddy guesses a missing type even with `nosniff`, so a file that a stranger has uploaded could run as a page of the site. */
function keepUntyped(headers: HeaderList): void {
  if (!headers.has("content-type") && headers.has("x-content-type-options")) headers.set("Content-Type", "");
}

async function send(incoming: Incoming, given: ClusterAnswer | Page, socket: string): Promise<void> {
  const isForCaddy = socket === "caddy";
  const answer =
    given instanceof ClusterAnswer ? given : ownAnswer(given.status, Object.entries(given.headers).flat(), given.text);
  if (isForCaddy && incoming.body) await prepareEarlyAnswer(incoming, answer);
  if (answer instanceof ClusterAnswer)
    answer.deliver(incoming, isForCaddy && allowsBody(answer.status) ? keepUntyped : undefined);
  else incoming.respond(answer);
}
