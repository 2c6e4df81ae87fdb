/** `mpreg register`: registers a cluster from flags or from a file. */
import type { Command } from "commander";
import type { EdgeApi } from "../../../../client/typed.ts";
import { formatError } from "../../../../hub-core/base/config/index.ts";
import {
  checkContradictions,
  type HealthCheck,
  healthCheckOf,
} from "../../../../hub-core/base/config/keys/health-check.ts";
import { withLongForms } from "../../../../hub-core/base/config/keys/short-forms.ts";
import { LAST_TIER } from "../../../../hub-core/base/input/ranking-metadata.ts";
import { endpointUrlSchema } from "../../../../hub-core/base/input/schemas.ts";
import { typedValue } from "../../../../hub-core/base/input/typed-value.ts";
import { isHttp } from "../../../../hub-core/base/network/endpoint-address.ts";
import { readCheck } from "../../../../hub-core/services/files/check.ts";
import { agentKeysIn, readRegistration } from "../../../../hub-core/services/files/registration-file.ts";
import { type OfferedService, offeredService, SERVICE_FORM } from "../../../../lib/parse-service.ts";
import { call, type InputOf, problemError } from "../../../base/api.ts";
import { usageError } from "../../../base/errors.ts";
import { quoted } from "../../../base/quoted.ts";
import { readText } from "../../../base/runtime/files.ts";
import type { Consent } from "../../guard.ts";
import { regionAt } from "../../hubs-named.ts";
import { namespaceOption } from "../../namespace-option.ts";
import { print, progress } from "../../output.ts";
import { separateNames } from "../../parse-name.ts";
import { coordinates, wholeNumber } from "../../parse-number.ts";
import { placeFlag, placeNote } from "../../parse-place.ts";
import { DAY_MS, durationMs, spoken } from "../../parse-time.ts";
import { mpregLine } from "../../shell.ts";
import { resolveTarget, type TargetOptions, withTarget } from "../../target.ts";
import { webAddress } from "../../web-address.ts";
import { cacheWarning } from "./register-cache.ts";
import { guardRegistration, heartbeatText, registrationIn } from "./register-guard.ts";
import { explainMissingPlace, reportFirstCheck, serviceNotes } from "./register-notes.ts";

interface RegisterOptions extends TargetOptions, Consent {
  readonly file?: string;
  readonly id?: string;
  readonly namespace?: string;
  readonly place?: string;
  readonly clusterRegion?: string;
  readonly lat?: string;
  readonly lon?: string;
  readonly endpoint: string[];
  readonly service: string[];
  readonly priority?: string;
  readonly lastResort?: boolean;
  readonly check?: string;
  readonly healthUrl?: string;
  readonly healthInterval?: string;
  readonly ttl?: string;
  readonly deregisterAfter?: string;
}

const USUAL_INTERVAL_MS = 5_000;
/** These are the edge's limits. Its refusal would name neither the flag nor the unit. */
const TTL = { leastMs: 1_000, mostMs: DAY_MS } as const;
const INTERVAL = { leastMs: 500, mostMs: DAY_MS } as const;

const several = (value: string, previous: string[]): string[] => [...previous, value];

export function registerCommand(command: Command): Command {
  command
    .option(
      "--file <file>",
      "a cluster file, one cluster's description, or the body of POST /api/clusters; other flags override its fields",
    )
    .option("--id <id>", "cluster id")
    .addOption(namespaceOption("the namespace of the cluster and its services"))
    .option("--place <place>", "where the cluster runs: a city, an airport or a cloud region")
    .option("--cluster-region <region>", "region that the cluster is in")
    .option("--lat <degrees>", "latitude, instead of --place")
    .option("--lon <degrees>", "longitude, instead of --place")
    .option("--endpoint <url>", "a URL of the cluster; may be repeated", several, [])
    .option(
      "--service <service>",
      "a service that the cluster offers, as name, name@version or name@version:capacity; may be repeated",
      several,
      [],
    )
    .option("--priority <number>", `0 to ${LAST_TIER}; the cluster gets clients only if no lower number can take them`)
    .option("--no-last-resort", "send no visitor to the cluster while its check fails, even if there is no other")
    .option(
      "--check <check>",
      "the health check that a hub runs, as in a cluster file: a path such as /health, or a URL",
    )
    .option("--health-url <url>", "the URL that the hub checks, instead of --check")
    .option(
      "--health-interval <time>",
      `time between checks, such as 10s (default: the federation's interval with --check, and ${spoken(USUAL_INTERVAL_MS)} with --health-url)`,
    )
    .option("--ttl <time>", "mark the cluster critical after this time without a heartbeat, such as 30s")
    .option("--deregister-after <time>", "remove the cluster after this much downtime, as in 12h, or never");
  return withTarget(command).action(register);
}

async function register(options: RegisterOptions, command: Command): Promise<void> {
  const file = options.file === undefined ? undefined : await fromFile(options.file);
  // The file's namespace comes before the folder's, and after the flag's.
  const inFile = (file as { readonly namespace?: string } | undefined)?.namespace;
  const isFromFolder = command.getOptionValueSource("namespace") === "config";
  const flags = isFromFolder && inFile !== undefined ? { ...options, namespace: inFile } : options;
  const given = options.file === undefined ? fromFlags(flags) : withFlags(file, flags);
  if (options.file !== undefined && (given as { readonly cluster_id?: unknown }).cluster_id === undefined)
    throw usageError(`${options.file} has no id: add the key id, or give --id with a name for this copy`);
  // The holder of the key may add a cluster to a service with secret headers.
  const target = await resolveTarget(options, "admin");
  const { clusterRegion } = options;
  const body =
    clusterRegion === undefined ? given : { ...(given as object), region: await regionAt(target, clusterRegion) };
  // A file may hold anything. The edge validates it.
  const json = body as InputOf<EdgeApi["api"]["clusters"]["$post"]>["json"];
  const sent = registrationIn(json);
  const { before, warned = [] } = sent ? await guardRegistration(target, sent, options) : {};
  const notes = sent ? await serviceNotes(target, sent) : [];
  const sentAt = performance.now();
  const answer = await call(target, ({ api }) => api.clusters.$post({ header: {}, json }));
  if (!answer.ok) throw problemError(answer);
  const { cluster_id: id, hub_id: hub, catalog_version: version } = answer.body;
  print(options.json, answer.body, () =>
    [
      `${id} is ${answer.status === 201 ? "registered" : "replaced"} at ${hub}, catalog version ${version}`,
      ...(target.fetch
        ? []
        : [`look at it: ${lookAt(`${target.url}/api/clusters/${encodeURIComponent(id)}`, options)}`]),
    ].join("\n"),
  );
  for (const note of notes) progress(note);
  if (sent && options.ttl !== undefined && !before?.ttl_ms && !warned.includes(heartbeatText(sent)))
    progress(`note: ${heartbeatText(sent)}`);
  const ambiguity = options.place && placeNote(placeFlag(options.place));
  if (ambiguity) progress(ambiguity);
  if (sent && !sent.coordinates) await explainMissingPlace(target, sent);
  const cached = sent && cacheWarning(sent);
  if (sent?.health_check) await reportFirstCheck(target, hub, { sent, at: sentAt, before });
  for (const warning of (await cached) ?? []) progress(warning);
  if ((json.health_check ?? json.check ?? json.ttl_ms) === undefined) {
    progress(
      `warning: ${id} has neither a check nor a ttl, so nobody will notice its failure. Add --check /health, or run mpreg agent beside it`,
    );
  }
}

/** Builds a curl command for the user. It refers to the token instead of printing it. */
export function lookAt(url: string, options: Pick<RegisterOptions, "url" | "stateDir">): string {
  const token = options.url === undefined ? `$(${mpregLine("token --role viewer", options.stateDir)})` : "$MPREG_TOKEN";
  return `curl -H "authorization: Bearer ${token}" ${quoted(url)}`;
}

async function fromFile(file: string): Promise<unknown> {
  const text = await readText(file);
  const read = readRegistration(text, process.env);
  if (!read.ok) throw usageError(read.errors.map((error) => formatError(error, file)).join("\n"));
  const unused = agentKeysIn(text);
  if (unused.length > 0) console.error(`warning: only mpreg agent uses ${unused.join(", ")} of ${file}`);
  return read.value;
}

type Flags = Omit<RegisterOptions, keyof TargetOptions>;

/** Builds the registration body from flags alone. */
export function fromFlags(options: Flags): Record<string, unknown> {
  const missing = [
    options.id === undefined && "--id NAME, a name of your choice for this copy, such as checkout-dublin",
    options.service.length === 0 && "--service NAME, the name under which clients ask for it",
    options.endpoint.length === 0 && "--endpoint URL, the address of your application (--url is that of MPREG)",
  ].filter((flag) => flag !== false);
  if (missing.length > 0) throw usageError(["register needs --file, or also:", ...missing].join("\n  "));
  return replacing({}, options);
}

/** Overrides the file's fields with flags. A file that is not a mapping is left for the edge to reject. */
export function withFlags(file: unknown, options: Flags): unknown {
  if (typeof file !== "object" || file === null || Array.isArray(file)) return file;
  // The file's `check` is still a path if only `--endpoint` names the endpoints.
  const endpoints = options.endpoint.map((url) => endpointAddress(url, "--endpoint"));
  const expanded = "check" in file ? withLongForms({ ...file, endpoints }) : null;
  const body = replacing(expanded?.ok ? (expanded.body as Registration) : file, options);
  if (options.healthInterval !== undefined && body.health_check === undefined)
    throw usageError("--health-interval: neither the file nor --check or --health-url says what to check");
  return body;
}

interface Registration {
  readonly endpoints?: unknown;
  readonly health_check?: unknown;
  readonly metadata?: { readonly routing?: object } | undefined;
}

function replacing(body: Registration, options: Flags): Record<string, unknown> {
  const { id, namespace, clusterRegion, ttl, deregisterAfter } = options;
  const position = positionOf(options);
  const endpoints =
    options.endpoint.length === 0
      ? body.endpoints
      : options.endpoint.map((url) => ({ url: endpointAddress(url, "--endpoint") }));
  const check = healthCheck(movedCheck(body, endpoints), endpoints, options);
  return {
    ...body,
    ...(id === undefined ? {} : { cluster_id: id.trim() }),
    ...(namespace === undefined ? {} : { namespace }),
    ...(clusterRegion === undefined ? {} : { region: clusterRegion }),
    ...(position && { coordinates: position }),
    ...(endpoints === undefined ? {} : { endpoints }),
    ...(options.service.length === 0 ? {} : { services: options.service.flatMap(separateServices).map(service) }),
    ...(check === undefined ? {} : { health_check: check }),
    ...withRouting(body.metadata, options),
    ...(ttl === undefined ? {} : { ttl_ms: durationMs(ttl, "--ttl", TTL) }),
    ...(deregisterAfter === undefined ? {} : { deregister_after_ms: downtimeMs(deregisterAfter) }),
  };
}

/** A check of one of the file's endpoints would otherwise ask the old server after `--endpoint` has replaced it. */
function movedCheck({ health_check: check, endpoints: before }: Registration, after: unknown): unknown {
  const origins = (list: unknown): string[] =>
    [list].flat().flatMap((each) => {
      const url = String((each as { url?: unknown } | undefined)?.url);
      return isHttp(url) ? (URL.parse(url)?.origin ?? []) : [];
    });
  const url = URL.parse(String((check as { url?: unknown } | undefined)?.url));
  const [first] = origins(after);
  if (!url || !first || !origins(before).includes(url.origin) || origins(after).includes(url.origin)) return check;
  return { ...(check as object), url: first + url.pathname + url.search };
}

function positionOf({ place, lat, lon }: Flags): ReturnType<typeof coordinates> {
  if (place === undefined) return coordinates(lat, lon);
  if (lat === undefined && lon === undefined) return placeFlag(place).coordinates;
  throw usageError(`--place and ${lat === undefined ? "--lon" : "--lat"} both say where the cluster is: keep one`);
}

function withRouting(metadata: Registration["metadata"], { priority, lastResort }: Flags): object {
  const given = {
    ...(priority !== undefined && { priority: wholeNumber(priority, "--priority", { most: LAST_TIER }) }),
    ...(lastResort === false && { last_resort: false }),
  };
  if (Object.keys(given).length === 0) return {};
  return { metadata: { ...metadata, routing: { ...metadata?.routing, ...given } } };
}

function downtimeMs(text: string): number {
  if (/^(never|off|0)$/i.test(text.trim())) return 0;
  return durationMs(text, "--deregister-after", { leastMs: 10_000, mostMs: 30 * 86_400_000 });
}

/**
 * Builds the `health_check` field from the file and the flags. It adds no timeout, so that the hub chooses one that
 * fits the interval.
 */
function healthCheck(written: unknown, endpoints: unknown, { check, healthUrl, healthInterval }: Flags): unknown {
  const before = typeof written === "object" && written !== null ? written : undefined;
  const interval =
    healthInterval === undefined ? {} : { interval_ms: durationMs(healthInterval, "--health-interval", INTERVAL) };
  const urls = Array.isArray(endpoints) ? endpoints.flatMap((each) => (URL.canParse(each?.url) ? [each.url] : [])) : [];
  if (check !== undefined) {
    if (healthUrl !== undefined) throw usageError("--check and --health-url both say what to check: keep one");
    const asked = checkFlag(check, urls);
    if (healthInterval !== undefined && asked.interval_ms !== undefined)
      throw usageError("--check and --health-interval both give the interval: keep one");
    return { ...before, ...asked, ...interval };
  }
  if (healthUrl === undefined) return before === undefined ? written : { ...before, ...interval };
  return { interval_ms: USUAL_INTERVAL_MS, ...before, ...interval, url: healthAddress(healthUrl, urls[0]) };
}

/** It adds no interval, so that the federation's profile decides how often hubs check, and what that costs. */
function checkFlag(typed: string, urls: readonly string[]): HealthCheck {
  const read = readCheck(typed);
  const faults = read.ok ? checkContradictions(read.value, [], [urls.map((url) => ({ url }))]) : read.errors;
  if (read.ok && faults.length === 0) return healthCheckOf(read.value, urls);
  throw usageError(faults.map(({ message }) => `--check: ${message.replace(/^the file /, "the check ")}`).join("\n"));
}

/** `orders:1,500` has a capacity of 1500, and is not the services `orders:1` and `500`. */
function separateServices(typed: string): readonly string[] {
  const grouped = /:\d{1,3}(?:,\d{3})+(?!\d)/.exec(typed)?.[0];
  if (grouped === undefined) return separateNames(typed);
  throw usageError(`--service ${typed}: write the capacity without separators, as ${grouped.replaceAll(",", "")}`);
}

/** Like `webAddress`, but also accepts the endpoints that are not HTTP. */
function endpointAddress(text: string, name: string): string {
  const read = typedValue(text, "url");
  if (!read.ok || isHttp(read.value) || !/^[a-z]+:\/\//i.test(read.value)) return webAddress(text, name);
  const fault = endpointUrlSchema.safeParse(read.value).error?.issues[0];
  if (fault) throw usageError(`${name} ${read.value} is not an endpoint. Expected ${fault.message}`);
  return read.value;
}

/** Resolves a path such as `/health` against the first endpoint. */
function healthAddress(typed: string, endpoint: string | undefined): string {
  return typed.trim().startsWith("/") ? new URL(typed.trim(), endpoint).href : webAddress(typed, "--health-url");
}

export function service(text: string): OfferedService {
  const offered = offeredService(text);
  if (offered !== null) return offered;
  throw usageError(`--service ${text}: ${SERVICE_FORM}`);
}
