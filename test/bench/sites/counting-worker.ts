/** A site Worker whose counting can be turned off, so that one process serves as its own baseline. */
import { TrafficOutbox } from "../../../hub-core/sites/traffic/batches.ts";
import type { SiteEnv } from "../../../workers/site/env.ts";
import { siteWorker } from "../../../workers/site/worker.ts";

/** About what a process answers between two calls to its region. */
const REQUESTS_PER_BATCH = 2_500;

const worker = siteWorker();
const { count } = TrafficOutbox.prototype;
let isCounting = true;
TrafficOutbox.prototype.count = function (served, now) {
  if (isCounting) count.call(this, served, now);
};

/** Does the counting of `requests` requests and nothing else, including the clock reads and the reports' JSON. */
function countOnly(requests: number, sites: number): number {
  const outbox = new TrafficOutbox(() => "isolate");
  const names = Array.from({ length: sites }, (_, i) => ({
    service: `shop-${i}`,
    site: `www.shop-${i}.example`,
    clusters: [`shop-${i}-a`, `shop-${i}-b`],
  }));
  let bytes = 0;
  for (let i = 1; i <= requests; i++) {
    const { service, site, clusters } = names[i % sites] as (typeof names)[number];
    const tried = clusters.slice(i % 3 === 0 ? 1 : 0).slice(0, 1);
    const tookMs = Date.now() - Date.now() + (i % 211);
    count.call(outbox, { namespace: "default", service, site, tried, status: 200, tookMs, origin: "DE" }, Date.now());
    if (i % REQUESTS_PER_BATCH > 0) continue;
    const batch = outbox.next();
    bytes += JSON.stringify(batch).length;
    outbox.acknowledge(batch);
  }
  return bytes;
}

export default {
  fetch(request, env, ctx) {
    const { url } = request;
    if (url.includes("/count-only?")) {
      const query = new URL(url).searchParams;
      return Response.json(countOnly(Number(query.get("requests")), Number(query.get("sites"))));
    }
    isCounting = url.endsWith("/counted");
    return worker.fetch(request, env, ctx);
  },
} satisfies ExportedHandler<SiteEnv>;
