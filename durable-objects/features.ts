/** Performs the I/O of the core's features, from `services/` and `sites/`. */
import { connect } from "cloudflare:sockets";
import type { Added } from "../hub-core/base/machine/feature-types.ts";
import type { Reply } from "../hub-core/base/problem.ts";
import { type Millis, unreachable } from "../hub-core/base/types.ts";
import type { IncomingRequest } from "../hub-core/hub/contract.ts";
import type { Post } from "../hub-core/services/notifications/index.ts";
import type { OutageOptions } from "../hub-core/services/outages/outages.ts";
import type { Unstored } from "../hub-core/services/traffic/parts.ts";
import type { DnsCall } from "../hub-core/sites/dns/calls.ts";
import type { OutsideCheck, OutsideResult } from "../hub-core/sites/outside/check.ts";
import { endpointOf, mayFetch } from "../lib/proxy/endpoint.ts";
import { type Deployment, type Env, reachOf } from "./deployment/index.ts";
import type { RunningFeature, ShellFeature, ShellHost } from "./feature.ts";
import { sendPost } from "./services/send-post.ts";
import { TrafficArchive } from "./services/traffic-archive.ts";
import { callDns } from "./sites/dns/index.ts";
import { checkByName, checkBySupervisor } from "./sites/outside-check.ts";

/** The machine is measured when a timer fires anyway, at most this often. */
const MEASURE_EVERY_MS = 10_000;

export const features: ShellFeature<TrafficArchive> = {
  openTables: (db, databaseBytes) => new TrafficArchive(db, databaseBytes),
  hubOptions: (env, deployment) => ({ outside: outsideOf(env, deployment), outages: outagesOf(env, deployment) }),
  open: (host, traffic) => new RunningFeatures(host, traffic),
};

class RunningFeatures implements RunningFeature {
  readonly #host: ShellHost;
  readonly #traffic: TrafficArchive;
  #measuredAt: Millis = 0;

  constructor(host: ShellHost, traffic: TrafficArchive) {
    this.#host = host;
    this.#traffic = traffic;
  }

  perform(effect: Added<"effect">): Promise<void> {
    switch (effect.kind) {
      case "check-outside":
        return this.#checkOutside(effect.check);
      case "post":
        return this.#post(effect.post);
      case "call-dns":
        return this.#callDns(effect.call);
      default:
        return unreachable(effect);
    }
  }

  completed(request: IncomingRequest["request"], reply: Promise<Reply>): Promise<Reply> {
    if (request.kind !== "traffic-read") return reply;
    return reply.then((unstored) =>
      unstored.ok ? this.#traffic.read(this.#host.hubId, unstored.value as Unstored, Date.now()) : unstored,
    );
  }

  timerFired(): void {
    void this.#measure();
  }

  async #checkOutside(check: OutsideCheck): Promise<void> {
    const { deployment, env } = this.#host;
    const run = async (): Promise<OutsideResult[]> => {
      if (env.OUTSIDE) return checkBySupervisor(check, env.OUTSIDE);
      return mayFetch(check.url, reachOf(deployment, null)) ? checkByName(check) : [];
    };
    // Only nodes check by address, and the platform's limit on connections does not apply to them.
    const results = await this.#host.awake.during(check.at ? run() : this.#host.calls.check(run));
    this.#host.feed({ kind: "checked-outside", url: check.url, token: check.at?.token, results });
  }

  async #measure(): Promise<void> {
    const { MPREG_SELF_HOSTED, MPREG_CERTIFICATE = "null" } = this.#host.env;
    if (!MPREG_SELF_HOSTED || Math.abs(Date.now() - this.#measuredAt) < MEASURE_EVERY_MS) return;
    this.#measuredAt = Date.now();
    const isDiskLow = await this.#host.freeSpace.isLow();
    if (isDiskLow !== null)
      this.#host.feed({ kind: "measured", isDiskLow, certificate: JSON.parse(MPREG_CERTIFICATE) });
  }

  async #post(post: Post): Promise<void> {
    const { deployment, env } = this.#host;
    const network = env.CLUSTERS ?? null;
    // The mail library is evaluated at its first use, so that it delays no start.
    const send = post.mail ? (await import("./services/send-mail.ts")).sendMail : sendPost;
    const outcome = await this.#host.awake.during(send(post, reachOf(deployment, network), network));
    this.#host.feed({ kind: "posted", id: post.id, outcome });
  }

  async #callDns(call: DnsCall): Promise<void> {
    const { deployment, env } = this.#host;
    const access = { env, connect, reach: reachOf(deployment, env.CLUSTERS ?? null) };
    // Otherwise checks would queue behind a silent provider, time out, and blame their clusters.
    const outcome = await this.#host.awake.during(this.#host.calls.check(() => callDns(call, access)));
    this.#host.feed({ kind: "called-dns", id: call.id, outcome });
  }
}

/** The local planet and `wrangler dev` check nothing, because the public names of their sites lead elsewhere. */
function outsideOf(env: Env, deployment: Deployment): "by-name" | "by-address" | undefined {
  if (env.OUTSIDE) return "by-address";
  const here = deployment.regionUrls.get(deployment.region.id);
  return !env.CLUSTERS && here !== undefined && endpointOf(here).isPublic ? "by-name" : undefined;
}

/**
 * Cloudflare bills each mark, and may wake an evicted hub only with an alarm that is a minute away and a minute late. A
 * supervisor starts its hubs again within seconds.
 */
function outagesOf(env: Env, { federation }: Deployment): OutageOptions {
  if (!env.DISK) return { markEveryMs: 120_000, leastMs: 300_000 };
  const leastMs = 15_000 + 2 * federation.settings.network.restMs;
  return { markEveryMs: 5_000, leastMs, stoppedAt: Number(env.MPREG_STOPPED_AT ?? 0) };
}
