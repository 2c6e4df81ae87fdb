/** `mpreg network-test`: diagnoses the connection to an edge, layer by layer. */
import { lookup } from "node:dns/promises";
import { connect, isIP } from "node:net";
import { performance } from "node:perf_hooks";
import { connect as connectTls } from "node:tls";
import type { Command } from "commander";
import type { Health } from "../../../../client/answers.ts";
import { reasonOf } from "../../../../client/errors.ts";
import { proxyFor, proxyPageHint } from "../../../../client/forward-proxy.ts";
import { hostOf, portOf } from "../../../../client/no-proxy.ts";
import { connectThrough } from "../../../../client/proxy-socket.ts";
import { fetchAsMpreg, USER_AGENT } from "../../../../client/user-agent.ts";
import { checkProblem } from "../../../../hub-core/base/checks/outcome.ts";
import { requestTo } from "../../../agent/outgoing-request.ts";
import { EXIT, usageError } from "../../../base/errors.ts";
import { fetchFault } from "../../../base/fetch-fault.ts";
import { readFederationState } from "../../../local/federation-state.ts";
import { print } from "../../output.ts";
import { knownName } from "../../parse-name.ts";
import { table } from "../../table.ts";
import { localPlanet, regionOf, resolveTarget, type TargetOptions, withTarget } from "../../target.ts";
import { edgeUrl } from "../../web-address.ts";

interface Step {
  readonly step: string;
  readonly verdict: "ok" | "failed" | "skipped";
  readonly ms: number | null;
  readonly detail: string;
}

interface TestOptions extends TargetOptions {
  readonly target?: string;
}

/** Unlike an unhealthy hub, another kind of server makes the remaining steps meaningless. */
class NotAHub extends Error {}

const TIMEOUT_MS = 5_000;
const HANDSHAKE_MS = 2_000;
const ROUND_TRIPS = 5;

export function networkTestCommand(command: Command): Command {
  return withTarget(command)
    .option("--target <address|region>", "HOST:PORT, a URL, or a region of the local planet; else all regions")
    .action(async (options: TestOptions) => {
      const targets = await targetsOf(options);
      const results = await Promise.all(
        // Never send the user's token to an arbitrary `--target`.
        targets.map(async (url) => ({
          target: url.href,
          steps: await test(url, options.target === undefined ? options.token : undefined),
        })),
      );
      print(options.json, results.length === 1 ? results[0] : results, () =>
        results.map(({ target, steps }) => report(target, steps)).join("\n\n"),
      );
      if (results.some(({ steps }) => steps.some((step) => step.verdict === "failed"))) process.exitCode = EXIT.failed;
    });
}

async function targetsOf(options: TestOptions): Promise<URL[]> {
  const { url, region, target = url ?? region, stateDir } = options;
  if (target === undefined) {
    const { edges } = await resolveTarget(options, "viewer");
    if (!edges) throw usageError("nodes and servers are tested one at a time: give an address with --target HOST:PORT");
    return edges.map((edge) => new URL(edge));
  }
  const regions = (await readFederationState(stateDir))?.regions.map(({ region }) => region) ?? [];
  // A dot does not prove that this is an address, because region ids may contain one.
  if (/[:/]/.test(target) || (target.includes(".") && knownName(target, regions) === undefined))
    return [await addressOf(target)];
  return [new URL(regionOf(await localPlanet(stateDir), target).url)];
}

/** Parses the target. For `HOST:PORT`, it probes the port to choose between HTTP and HTTPS. */
async function addressOf(target: string): Promise<URL> {
  const typed = target
    .trim()
    .replace(/^ws(s?):\/\//i, "http$1://")
    .replace(/^tcp:\/\//i, "");
  if (!/^[^/]+:\d+(\/|$)/.test(typed)) return new URL(edgeUrl(typed, "--target"));
  const secure = new URL(edgeUrl(`https://${typed}`, "--target"));
  return portOf(secure) === 443 || (await servesTls(secure)) ? secure : new URL(edgeUrl(`http://${typed}`, "--target"));
}

/**
 * Tests whether the port speaks TLS. It skips certificate verification, which is safe because it sends no data. Later
 * steps verify the certificate.
 */
async function servesTls(url: URL): Promise<boolean> {
  const proxy = proxyFor(url);
  if (proxy) {
    const socket = await connectThrough(proxy, url, { rejectUnauthorized: false }).catch(() => null);
    socket?.destroy();
    return socket !== null;
  }
  const host = hostOf(url);
  const socket = connectTls({
    host,
    port: portOf(url),
    rejectUnauthorized: false,
    ...(!isIP(host) && { servername: host }),
  });
  return new Promise<boolean>((resolve) => {
    // A plain HTTP server may wait for the end of a request line.
    socket.setTimeout(HANDSHAKE_MS, () => resolve(false));
    socket.once("secureConnect", () => resolve(true)).on("error", () => resolve(false));
  }).finally(() => socket.destroy());
}

/** Runs the steps in order. Each depends on the previous one, so the rest are skipped after a failure. */
async function test(url: URL, token: string | undefined): Promise<Step[]> {
  const proxy = proxyFor(url);
  // Only the proxy needs to resolve and reach the target.
  const via = proxy ? `the forward proxy ${proxy.host}: ` : "";
  const steps: [string, () => Promise<string>][] = [
    ["name", async () => via + (await resolveName(proxy ?? url))],
    ["tcp", async () => via + (await dialTimes(proxy ?? url))],
    ["http", () => httpAnswer(url)],
    ["health", () => health(url, token)],
    ["websocket", () => webSocket(url)],
  ];
  const done: Step[] = [];
  let broken: string | null = null;
  for (const [step, run] of steps) {
    if (broken !== null) {
      done.push({ step, verdict: "skipped", ms: null, detail: `after ${broken}` });
      continue;
    }
    const began = performance.now();
    const elapsed = (): number => Math.round((performance.now() - began) * 10) / 10;
    try {
      const detail = await run();
      done.push({ step, verdict: "ok", ms: elapsed(), detail });
    } catch (error) {
      done.push({ step, verdict: "failed", ms: elapsed(), detail: failureOf(error, url) });
      if (step !== "health" || error instanceof NotAHub) broken = step;
    }
  }
  return done;
}

/** Describes a `fetch` error with the same wording as health checks. */
function failureOf(error: unknown, { href }: URL): string {
  const fault = fetchFault(error);
  if (fault === null) return reasonOf(error);
  const advice = fault === "certificate_untrusted" ? ": name the authority's file in NODE_EXTRA_CA_CERTS" : "";
  return `${checkProblem({ kind: "refused", fault }, href, TIMEOUT_MS)}${advice}`;
}

async function resolveName(url: URL): Promise<string> {
  const addresses = await lookup(hostOf(url), { all: true });
  return addresses.map((entry) => entry.address).join(", ");
}

async function dialTimes(url: URL): Promise<string> {
  const times: number[] = [];
  for (let i = 0; i < ROUND_TRIPS; i++) times.push(await dialTime(url));
  times.sort((a, b) => a - b);
  const format = (value: number | undefined): string => (value ?? 0).toFixed(1);
  return `${ROUND_TRIPS} dials: ${format(times[0])} ms least, ${format(times[times.length >> 1])} median, ${format(times.at(-1))} most`;
}

function dialTime(url: URL): Promise<number> {
  return new Promise((resolve, reject) => {
    const began = performance.now();
    const socket = connect({ host: hostOf(url), port: portOf(url), timeout: TIMEOUT_MS });
    socket.once("connect", () => {
      socket.destroy();
      resolve(performance.now() - began);
    });
    socket.once("timeout", () =>
      socket.destroy(new Error(`no connection within ${TIMEOUT_MS} ms: check for a firewall or a network partition`)),
    );
    socket.once("error", reject);
  });
}

async function httpAnswer(url: URL): Promise<string> {
  const response = await fetchAsMpreg(new URL("/openapi.json", url), { signal: AbortSignal.timeout(TIMEOUT_MS) });
  await response.arrayBuffer();
  const hint = response.headers.has("x-request-id") ? null : proxyPageHint(url, response.status);
  if (hint !== null) throw new Error(`HTTP ${response.status}. ${hint}`);
  if (response.status >= 500) throw new Error(`HTTP ${response.status}`);
  return `HTTP ${response.status}, request ${response.headers.get("x-request-id") ?? "without an id: is that an edge?"}`;
}

async function health(url: URL, token: string | undefined): Promise<string> {
  const response = await fetchAsMpreg(new URL(`${url.pathname.replace(/\/+$/, "")}/health`, url), {
    headers: token === undefined ? {} : { authorization: `Bearer ${token}` },
    signal: AbortSignal.timeout(TIMEOUT_MS),
  });
  const body = (await response.json().catch((error: unknown) => {
    if (!(error instanceof SyntaxError)) throw error;
    const advice =
      response.status >= 500
        ? "A proxy may have failed to reach the hub"
        : "This is not a hub's port. Use its listen_port";
    throw new NotAHub(`HTTP ${response.status} without JSON. ${advice}`);
  })) as Partial<Health>;
  const said = `${body.status ?? "no status"}, hub ${body.node_id ?? "?"} in ${body.region ?? "?"}`;
  if (response.status !== 200) throw new Error(`HTTP ${response.status}: ${said}`);
  return said;
}

/** Attempts an upgrade without a peer token. A 401 shows that it reached the edge and that authentication works. */
function webSocket(url: URL): Promise<string> {
  return new Promise((resolve, reject) => {
    const upgrade = requestTo(new URL("/peer/network-test", url).href, {
      timeout: TIMEOUT_MS,
      headers: {
        "user-agent": USER_AGENT,
        connection: "Upgrade",
        upgrade: "websocket",
        "sec-websocket-version": "13",
        "sec-websocket-key": Buffer.from("mpreg-network-ts").toString("base64"),
      },
    });
    upgrade.once("upgrade", (_response, socket) => {
      socket.destroy();
      reject(new Error("a peer link was granted without a token"));
    });
    upgrade.once("response", (response) => {
      response.resume();
      if (response.statusCode === 401 || response.statusCode === 404)
        resolve(`HTTP ${response.statusCode}: upgrades arrive, and need a peer's token`);
      else reject(new Error(`HTTP ${response.statusCode}: a proxy on the path does not pass WebSocket upgrades`));
    });
    upgrade.once("timeout", () => upgrade.destroy(new Error(`no answer within ${TIMEOUT_MS} ms`)));
    upgrade.once("error", reject);
    upgrade.end();
  });
}

function report(target: string, steps: readonly Step[]): string {
  const rows = table(
    [
      { title: "step", value: (step) => step.step },
      { title: "verdict", value: (step) => step.verdict },
      { title: "ms", value: (step) => step.ms, align: "right" },
      { title: "detail", value: (step) => step.detail },
    ],
    steps,
  );
  return `${target}\n${rows}`;
}
