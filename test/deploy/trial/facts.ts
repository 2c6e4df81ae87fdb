/** Measures the facts about Cloudflare that MPREG only infers. A measurement that cannot decide throws its reason. */
import { randomUUID } from "node:crypto";
import { reasonOf } from "../../../client/errors.ts";
import { fetchAsMpreg } from "../../../client/user-agent.ts";
import { GB_PER_HUB } from "../../../hub-core/base/config/prices.ts";
import type { DurationMs, Millis } from "../../../hub-core/base/types.ts";
import { AWAKE_MS_PER_SYNC } from "../../../infra/deploy/bill/expected-bill.ts";
import { isolatesFor, SHORT_LIVED } from "../../../infra/deploy/bill/isolate-models.ts";
import { inEachIsolate } from "../../../infra/deploy/bill/site-calls.ts";
import { UNCACHED } from "../../../lib/http/uncached.ts";
import type { Probes } from "./probes.ts";

export interface Clock {
  now(): Millis;
  pause(ms: DurationMs): Promise<unknown>;
}

export interface Setting {
  readonly probes: Probes;
  readonly clock: Clock;
  /** A static file on a server outside Cloudflare. Empty if there is none. */
  readonly fileUrl: string;
}

interface Measured {
  readonly holds: boolean;
  readonly text: string;
}

interface Fact {
  readonly name: string;
  readonly assumed: string;
  measure(setting: Setting): Promise<Measured>;
}

export interface Finding {
  readonly name: string;
  readonly assumed: string;
  readonly verdict: "as assumed" | "NOT as assumed" | "unknown";
  readonly measured: string;
}

const CACHE_READS = 10;

const cacheBehindBinding: Fact = {
  name: "the cache behind a binding",
  assumed: "a later request in the same data centre finds the shared catalog that an edge has written",
  async measure({ probes, clock }) {
    const share = async (worker: "front" | "bound"): Promise<{ found: number; reads: number }> => {
      const key = randomUUID();
      const { colo } = await probes.ask("share", key, worker);
      const found: boolean[] = [];
      for (let i = 0; i < CACHE_READS; i++) {
        await clock.pause(1_000);
        const read = await probes.ask("find", key, worker);
        if (read.colo === colo) found.push(read.result);
      }
      return { found: found.filter(Boolean).length, reads: found.length };
    };
    const bound = await share("bound");
    const direct = await share("front");
    if (bound.reads < CACHE_READS / 2) throw new Error("most reads reached another data centre than the write");
    return {
      holds: bound.found > bound.reads / 2,
      text: `${bound.found} of ${bound.reads} reads found it, and ${direct.found} of ${direct.reads} without a binding`,
    };
  },
};

const RANGE = "bytes=1-2";
/** Cloudflare documents that this status marks a request that is not eligible for the cache, and that it keeps its `Range`. */
const INELIGIBLE = "DYNAMIC";

/** A Worker cannot be the origin, because no cache is in front of it. So the status of the cache is the evidence. */
const ranges: Fact = {
  name: "ranges",
  assumed: `with cf: ${JSON.stringify(UNCACHED)}, Range and HEAD are not eligible for the cache, and so reach the copy`,
  async measure({ probes, fileUrl }) {
    if (!fileUrl) throw new Error("TRIAL_FILE_URL names no file");
    const init = { headers: { range: RANGE }, redirect: "manual", signal: AbortSignal.timeout(30_000) } as const;
    const own = await fetchAsMpreg(fileUrl, init).catch((error: unknown) => {
      throw new Error(`${fileUrl} does not answer (${reasonOf(error)})`);
    });
    await own.body?.cancel();
    const remedy = "Set TRIAL_FILE_URL to a public .png or .zip on a server outside Cloudflare";
    if (own.headers.has("cf-ray")) throw new Error(`${fileUrl} is behind Cloudflare. ${remedy}`);
    if (own.status !== 206) throw new Error(`${fileUrl} answers a range with ${own.status}. ${remedy}`);

    const ask = async (way: "ours" | "no-store" | "plain", method = "GET") =>
      (await probes.ask("fetchFile", { way, method, ...(method === "GET" && { range: RANGE }) })).result;
    // The plain request comes first, so that the others could find the file in the cache.
    const plain = await ask("plain");
    const range = await ask("ours");
    const head = await ask("ours", "HEAD");
    const documented = await ask("no-store");
    const text = Object.entries({ Range: range, HEAD: head, "with no-store": documented, "without settings": plain })
      .map(([name, { status, cache }]) => `${name}: ${status} ${cache ?? "without cf-cache-status"}`)
      .join(", ");
    if ([plain, range, head].some(({ status }) => status >= 300)) throw new Error(`the file was refused (${text})`);
    if (plain.cache === null || plain.cache === INELIGIBLE)
      throw new Error(`the cache ignores this file anyway (${text}). ${remedy}`);
    const isBypassed = range.cache === INELIGIBLE && head.cache === INELIGIBLE;
    if (!isBypassed && range.cache === documented.cache && (range.cache ?? "BYPASS") === "BYPASS")
      throw new Error(`the documented bypass gets the same unclear status (${text})`);
    return { holds: isBypassed && range.status === 206, text };
  },
};

const HUB_CALLS = { requests: 4, each: 50 };
const ANALYTICS = { polls: 12, pauseMs: 60_000 };
/** `duration` is the billed figure, in GB-s. */
const BILLED = `query ($account: string!, $namespace: string!, $day: Date!) {
  viewer { accounts(filter: { accountTag: $account }) {
    durableObjectsPeriodicGroups(filter: { namespaceId: $namespace, date_geq: $day }, limit: 100) {
      dimensions { objectId }
      sum { duration }
    }
  } }
}`;

interface Billed {
  readonly viewer: {
    readonly accounts: readonly {
      readonly durableObjectsPeriodicGroups: readonly {
        readonly dimensions: { readonly objectId: string };
        readonly sum: { readonly duration: number };
      }[];
    }[];
  };
}

const billedTime: Fact = {
  name: "the billed time of a call to a hub",
  assumed: `at most ${AWAKE_MS_PER_SYNC} ms for an edge's sync`,
  async measure({ probes, clock }) {
    const { api, path, id: account } = probes.account;
    const day = new Date().toISOString().slice(0, 10);
    const calls = HUB_CALLS.requests * HUB_CALLS.each;
    const call = async (way: "ask" | "fetch"): Promise<{ object: string; tookMs: DurationMs }> => {
      let object = "";
      let tookMs = 0;
      for (let i = 0; i < HUB_CALLS.requests; i++) {
        const { result } = await probes.ask("callHub", { way, calls: HUB_CALLS.each });
        [object, tookMs] = [result.object, tookMs + result.tookMs];
      }
      return { object, tookMs };
    };
    const asked = await call("ask");
    const fetched = await call("fetch");
    const all = await api.list<{ id: string; script?: string }>(`${path}/workers/durable_objects/namespaces`);
    const namespace = all.find(({ script }) => script === probes.front)?.id;
    if (!namespace) throw new Error(`Cloudflare lists no namespace of objects for ${probes.front}`);

    // The figures arrive minutes later, and in parts. They count once two readings agree.
    let before = "";
    let reason = "";
    for (let poll = 0; poll < ANALYTICS.polls; poll++) {
      await clock.pause(ANALYTICS.pauseMs);
      const billed = await probes.analytics<Billed>(BILLED, { account, namespace, day }).catch((error: Error) => error);
      if (billed instanceof Error) {
        reason = `${billed.message}. Check that the token has Account > Account Analytics > Read`;
        continue;
      }
      const rows = billed.viewer.accounts[0]?.durableObjectsPeriodicGroups ?? [];
      const [askMs = Number.NaN, fetchMs = Number.NaN] = [asked, fetched].map(({ object }) => {
        const row = rows.find(({ dimensions }) => dimensions.objectId === object);
        return row && (1_000 * row.sum.duration) / GB_PER_HUB / calls;
      });
      const reading = `${askMs} ${fetchMs}`;
      if (askMs > 0 && fetchMs > 0 && reading === before)
        return {
          holds: fetchMs <= AWAKE_MS_PER_SYNC,
          text: `${askMs.toFixed(1)} ms for an RPC to an empty object, and ${fetchMs.toFixed(1)} ms for a fetch, which a sync uses. A round trip took ${(asked.tookMs / calls).toFixed(0)} ms`,
        };
      before = reading;
      reason = `the analytics had no settled figures for both objects after ${(ANALYTICS.polls * ANALYTICS.pauseMs) / 60_000} minutes`;
    }
    throw new Error(reason);
  },
};

/** The pace of one data centre when a site has 10 visits a second. */
const VISIT_EVERY_MS: DurationMs = 10_000;
const VISITS = Math.ceil((3 * SHORT_LIVED.lifeMs) / VISIT_EVERY_MS);
/** The model expects about a dozen starts, so chance alone can move their number by half. */
const TOLERANCE = 2;

/** Nobody sees an isolate end. The bill depends on how many start, which can be counted. */
const lifetimes: Fact = {
  name: "isolates' lifetimes",
  assumed: `${isolatesFor(1_000 / VISIT_EVERY_MS, SHORT_LIVED)} isolates in a data centre, each of which lives ${SHORT_LIVED.lifeMs / 1_000} s`,
  async measure({ probes, clock }) {
    const startedAt = clock.now();
    const visits: { readonly isolate: string; readonly colo: string; readonly at: Millis }[] = [];
    let failure = "";
    for (let i = 0; i < VISITS; i++) {
      await probes.ask("identify", null, "bound").then(
        ({ result, colo }) => visits.push({ isolate: result, colo, at: clock.now() }),
        (error: Error) => (failure = error.message),
      );
      await clock.pause(VISIT_EVERY_MS);
    }
    if (visits.length < 0.9 * VISITS)
      throw new Error(`${VISITS - visits.length} of ${VISITS} visits failed: ${failure}`);
    const seconds = (clock.now() - startedAt) / 1_000;
    const colos = [...new Set(visits.map(({ colo }) => colo))];
    let expected = 0;
    for (const colo of colos) {
      const count = visits.filter((visit) => visit.colo === colo).length;
      const rps = count / seconds;
      // The first visits also meet the isolates that the steady rate does not count.
      expected += Math.min(
        count,
        isolatesFor(rps, SHORT_LIVED) + seconds * inEachIsolate(rps, SHORT_LIVED.lifeMs, isolatesFor(rps, SHORT_LIVED)),
      );
    }
    const spans = [...new Set(visits.map(({ isolate }) => isolate))].map((isolate) => {
      const times = visits.filter((visit) => visit.isolate === isolate).map(({ at }) => at);
      return (Math.max(...times) - Math.min(...times)) / 1_000;
    });
    const mean = spans.reduce((sum, span) => sum + span) / spans.length;
    return {
      holds: spans.length <= TOLERANCE * expected && spans.length >= expected / TOLERANCE,
      text: `${visits.length} visits in ${seconds.toFixed(0)} s at ${colos.join(", ")} met ${spans.length} isolate(s), where the model expects ${expected.toFixed(0)}. An isolate was in use for ${mean.toFixed(0)} s on average, and at most ${Math.max(...spans).toFixed(0)} s`,
    };
  },
};

/** From `workers/runtime-apis/bindings/service-bindings`. No code of MPREG has this number, because the client does not count its calls. */
const DOCUMENTED_INVOCATIONS = 32;

const callsInRequest: Fact = {
  name: "the calls in one request",
  assumed: `a request may invoke ${DOCUMENTED_INVOCATIONS} Workers, and each call through a binding counts`,
  async measure({ probes }) {
    const calls = 2 * DOCUMENTED_INVOCATIONS;
    const count = async (atOnce: boolean) => (await probes.ask("callBound", { calls, atOnce })).result;
    const inTurn = await count(false);
    const again = await count(false);
    const atOnce = await count(true);
    if (inTurn.passed !== again.passed || inTurn.passed === 0)
      throw new Error(`${inTurn.passed} and then ${again.passed} calls passed (${inTurn.error ?? again.error})`);
    // Cloudflare does not say whether the first Worker counts.
    const isAtLimit = ({ passed }: typeof inTurn): boolean => [0, 1].includes(DOCUMENTED_INVOCATIONS - passed);
    const error = inTurn.error ?? atOnce.error;
    return {
      holds: isAtLimit(inTurn) && isAtLimit(atOnce),
      text: `${inTurn.passed} of ${calls} calls passed in turn, and ${atOnce.passed} at once${error ? ` (${error})` : ""}`,
    };
  },
};

/** The lifetimes come first, while no other measurement has started isolates or keeps them busy. */
const FACTS = [lifetimes, cacheBehindBinding, ranges, callsInRequest, billedTime];

/** Uploads the probes, reports each fact as soon as it is known, and removes the probes. Rejects only if they remain. */
export async function measureFacts(setting: Setting, report: (finding: Finding) => void): Promise<void> {
  const { probes, fileUrl } = setting;
  try {
    const failure = await probes.upload(fileUrl).catch((error: Error) => error);
    for (const { name, assumed, measure } of FACTS) {
      const found = failure ?? (await measure(setting).catch((error: Error) => error));
      report(
        found instanceof Error
          ? { name, assumed, verdict: "unknown", measured: `could not measure, because ${found.message}` }
          : { name, assumed, verdict: found.holds ? "as assumed" : "NOT as assumed", measured: found.text },
      );
    }
  } finally {
    await probes.remove();
  }
}
