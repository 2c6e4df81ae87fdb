/**
 * The CPU time of a new isolate's start and first request, next to a small Worker of Hono and jose. Needs Linux.
 *   npm run bench -- start [--clusters=20 --against=CLONE --quick --json --write]
 * `--write` stores the figures for `mpreg plan` in infra/deploy/bill/measured.json.
 */
import { once } from "node:events";
import { writeFile } from "node:fs/promises";
import { get, type IncomingMessage } from "node:http";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { setTimeout as sleep } from "node:timers/promises";
import { parseArgs } from "node:util";
import { cluster, declaration, service } from "../../hub-core/apply/sites.test-helper.ts";
import { ROOT, SITE_ENTRY } from "../../infra/base/layout.ts";
import measured from "../../infra/deploy/bill/measured.json" with { type: "json" };
import { median, medianAndRange, printReport, thisMachine } from "./table.ts";
import { edgeOf, Lab, REGIONS, SECRETS, tokenOf, VISITOR, write } from "./uploaded/lab.ts";
import type { Isolate, Process } from "./uploaded/process.ts";
import { HOME, plainWorker, type Script } from "./uploaded/upload.ts";

const { values } = parseArgs({
  options: {
    clusters: { type: "string", default: "20" },
    against: { type: "string" },
    quick: { type: "boolean" },
    json: { type: "boolean" },
    write: { type: "boolean" },
  },
});
const ROUNDS = values.quick ? 1 : 9;
/** The start is measured on this many isolates at once. */
const BATCH = 6;
/** Lets the work end that a request leaves in the background. */
const SETTLES_MS = 200;
const ROUTE = "/api/route?service=service-0";
const SITE_HOST = "web.blog.test";
const SITE = declaration(
  [service("web", [cluster("web", HOME, { endpoints: [{ url: "https://origin.test" }] })])],
  "blog",
);
const PROPS = { role: "operator", namespaces: ["default", "shop"] };

interface Kind {
  readonly title: string;
  readonly path: string;
  /** A Worker that gets the request, and calls the edge through a binding with these `props`. */
  readonly caller?: { readonly script: Script; readonly props: object; readonly isCounted: boolean };
  readonly vars?: Script["vars"];
  /** The site Worker, which gets the request instead of an edge. */
  readonly site?: Script;
}

const KINDS: readonly Kind[] = [
  { title: "a route with a token", path: ROUTE },
  {
    title: "a route through a binding",
    path: ROUTE,
    caller: {
      script: await plainWorker(join(import.meta.dirname, "start/pass-on.ts")),
      props: PROPS,
      isCounted: false,
    },
  },
  { title: "a route with tags and a version", path: `${ROUTE}&tags=production,blue&version=%5E1` },
  { title: "a route from a named city", path: `${ROUTE}&from=Kampala` },
  { title: "/proxy", path: "/proxy/service-0/page" },
  {
    title: "the README's Worker",
    path: "/basket",
    caller: {
      script: await plainWorker(join(ROOT, "examples/worker/src/index.ts")),
      props: { role: "operator", namespaces: ["shop"] },
      isCounted: true,
    },
  },
  { title: "a route, if a variable overrides the file", path: ROUTE, vars: { MPREG_MAX_CLUSTERS: "1999" } },
  {
    title: "a page of a site",
    path: "/basket",
    site: await plainWorker(SITE_ENTRY, { ...SECRETS, MPREG_SITE_REGIONS: JSON.stringify(REGIONS) }),
  },
];

function isolatesOf({ caller, vars, site }: Kind, script: Script, name: string): Isolate[] {
  if (site) return [{ name, script: site, outbound: "regions" }];
  const edge = edgeOf(caller ? `${name}-edge` : name, { ...script, vars: { ...script.vars, ...vars } });
  if (!caller) return [edge];
  const props = JSON.stringify(JSON.stringify(caller.props));
  const binding = `(name = "MPREG", service = (name = "${edge.name}", entrypoint = "Api", props = (json = ${props})))`;
  return [edge, { name, script: caller.script, bindings: [binding] }];
}

async function startMs(lab: Lab, script: Script): Promise<number> {
  const used = async (count: number): Promise<number> => {
    // The README's Worker checks its binding when it starts.
    const bindings = [`(name = "MPREG", service = "cache")`];
    const process = await lab.start(
      Array.from({ length: count }, (_, at) => ({ name: `new-${at}`, script, bindings })),
    );
    const { cpuMs } = process;
    await lab.stop(process);
    return cpuMs;
  };
  return ((await used(BATCH)) - (await used(0))) / BATCH;
}

async function firstRequestMs(process: Process, name: string, { path, site }: Omit<Kind, "title">): Promise<number> {
  const authorization = `Bearer ${await tokenOf("viewer", "bench")}`;
  const headers = { ...VISITOR, ...(site ? { host: SITE_HOST } : { authorization }) };
  const before = process.cpuMs;
  const [answer] = (await once(get(process.urlOf(name) + path, { headers }), "response")) as [IncomingMessage];
  const body = await text(answer);
  if (answer.statusCode !== 200) throw new Error(`${path}: ${body}`);
  await sleep(SETTLES_MS);
  return process.cpuMs - before;
}

const lab = await Lab.open();
try {
  const small = await plainWorker(join(import.meta.dirname, "start/hono-and-jose.ts"), SECRETS);
  // The first round only warms the runtime and the hubs.
  const rounds = Array.from({ length: 1 + ROUNDS }, (_, round) => round);
  const baseline = await lab.start(rounds.map((round) => ({ name: `small-${round}`, script: small })));
  const subjects: { title: string; kind: Kind; at: number; script: Script; process: Process; ms: number[] }[] = [];
  for (const { suffix, script } of await lab.builds(values.against)) {
    const edges = KINDS.flatMap((kind, at) =>
      rounds.flatMap((round) => isolatesOf(kind, script, `new-${at}-${round}`)),
    );
    const process = await lab.startFederation(script, Number(values.clusters), edges);
    await write(process, "POST", "/api/clusters", {
      ...{ cluster_id: "checkout-ashburn", namespace: "shop", coordinates: { latitude: 39, longitude: -77.5 } },
      ...{ services: [{ name: "checkout" }], endpoints: [{ url: "https://ashburn.shop.test" }], ttl_ms: 3_600_000 },
    });
    await write(process, "POST", "/api/sites/apply", { declaration: SITE, force: true });
    for (const [at, kind] of KINDS.entries())
      if (!kind.site || !suffix)
        subjects.push({ title: kind.title + suffix, kind, at, script: kind.site ?? script, process, ms: [] });
  }
  const callers = KINDS.flatMap(({ caller }) => (caller?.isCounted ? caller.script : []));
  const starts = new Map(
    [small, ...callers, ...subjects.map(({ script }) => script)].map((it) => [it, [] as number[]]),
  );
  const answers: number[] = [];
  for (const round of rounds) {
    const answerMs = await firstRequestMs(baseline, `small-${round}`, { path: ROUTE });
    for (const { kind, at, process, ms } of subjects) {
      const tookMs = await firstRequestMs(process, `new-${at}-${round}`, kind);
      if (round > 0) ms.push(tookMs);
    }
    if (round === 0) continue;
    answers.push(answerMs);
    for (const [script, ms] of starts) ms.push(await startMs(lab, script));
  }
  const startOf = (script: Script): number => median(starts.get(script) ?? []);
  const unit = startOf(small) + median(answers);
  const rows = subjects.map(({ title, kind: { caller }, script, ms }) => {
    const start = startOf(script) + (caller?.isCounted ? startOf(caller.script) : 0);
    return { title, start, ms, total: start + median(ms) };
  });
  printReport(
    {
      title: `CPU time of a new isolate in ms, with ${values.clusters} clusters: medians of ${ROUNDS} rounds`,
      machine: thisMachine(),
      columns: ["first request", "start", "request (range)", "both, against Hono with jose"],
      rows: [{ title: "Hono with jose", start: startOf(small), ms: answers, total: unit }, ...rows].map(
        ({ title, start, ms, total }) => [title, start.toFixed(), medianAndRange(ms, 0), (total / unit).toFixed(1)],
      ),
      notes: ["A request includes the work of the hub that answers, which runs in the same process"],
    },
    values.json ?? false,
  );
  if (values.write) {
    const totalOf = (is: (kind: Kind) => unknown): number => Math.round(rows[KINDS.findIndex(is)]?.total ?? Number.NaN);
    const updated = {
      ...measured,
      cpuMsPerNewEdge: totalOf(({ path }) => path.startsWith("/proxy")),
      cpuMsToParse: totalOf(({ vars }) => vars) - totalOf(({ path }) => path === ROUTE),
      cpuMsPerNewSite: totalOf(({ site }) => site),
    };
    await writeFile(join(ROOT, "infra/deploy/bill/measured.json"), `${JSON.stringify(updated, null, 2)}\n`);
  }
} finally {
  await lab.close();
}
