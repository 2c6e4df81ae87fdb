/** Cloudflare's API. A batch is one transaction, but it deletes first, and its changes spread one by one. */
import { isInZone } from "../../../hub-core/services/declaration/dns.ts";
import { recordValue } from "../../../hub-core/services/declaration/dns-values.ts";
import type { DnsRecord } from "../../../hub-core/sites/dns/calls.ts";
import { parseRetryAfter } from "../../../lib/http/retry-after.ts";
import { USER_AGENT } from "../../../lib/version.ts";
import {
  isAlias,
  LIMITED_FOR_MS,
  type Provider,
  type ProviderCall,
  ProviderError,
  RECORD_TYPES,
  suffixesOf,
} from "./provider.ts";

interface ApiError {
  readonly code: number;
  readonly message: string;
  /** The cause of a general error, such as "DNS Validation Error". */
  readonly error_chain?: readonly ApiError[];
}

interface Envelope<T> {
  readonly success: boolean;
  readonly errors?: readonly ApiError[];
  readonly result: T;
  readonly result_info?: { readonly total_pages?: number; readonly per_page?: number };
}

type Listed = Pick<DnsRecord, "type" | "ttl"> &
  Readonly<{ id: string; name: string; content: string; proxied?: boolean }>;

const API = "https://api.cloudflare.com/client/v4";
/** The TTL 1 means "automatic", and is the only one that a proxied record can have. */
const AUTOMATIC = { ttl: 1, seconds: 300 };
const MAX_PAGES = 20;
const MAX_KNOWN_ZONES = 1_000;
/** The id of each host's zone. It saves most calls. */
const zones = new Map<string, string>();

const zoneKey = ({ settings, host }: ProviderCall): string => `${settings.token} ${settings.zone} ${host}`;
const isProxied = ({ attributes }: DnsRecord): boolean => attributes?.proxied === true;

const apiOf = ({ env }: ProviderCall): string => env.CLOUDFLARE_API_BASE_URL || API;

export const cloudflare: Provider = {
  serverOf: (call) => new URL(apiOf(call)).hostname,
  async read(call) {
    const own = await recordsNamed(call, call.host);
    return own.length === 0 && call.followsWildcard ? wildcardRecords(call) : own;
  },

  async change(call, { keep, remove, add }) {
    const path = `/zones/${await zoneOf(call)}/dns_records/batch`;
    const present = keep.length + remove.length > 0 ? [...keep, ...remove] : await wildcardRecords(call);
    // One proxied record makes the whole name proxied, which must outlast that record.
    const proxied = present.some(isProxied);
    const fields = ({ type, value, ttl }: DnsRecord, isBehindProxy: boolean): object => ({
      name: call.host,
      type,
      content: value,
      ...(isBehindProxy ? { proxied: true, ttl: AUTOMATIC.ttl } : { ttl }),
    });
    // The batch fails if a kept record is gone.
    const patches = keep.map((each) => ({
      id: each.attributes?.id,
      ...fields(each, keep.some(isProxied) ? isProxied(each) : proxied),
    }));
    const surplus = new Set(remove);
    const posts = [] as object[];
    for (const record of add) {
      const isAlike = ({ type }: DnsRecord): boolean => type === record.type;
      const replaced = [...surplus].find(isAlike);
      if (replaced) {
        surplus.delete(replaced);
        patches.push({ id: replaced.attributes?.id, ...fields(record, proxied) });
      } else {
        const { comment, tags, settings } = (present.find(isAlike) ?? present[0])?.attributes ?? {};
        const inherited = { proxied, comment: comment ?? undefined, tags, ...(present.some(isAlike) && { settings }) };
        posts.push({ ...inherited, ...fields(record, proxied) });
      }
    }
    const deletes = [...surplus].map(({ attributes }) => ({ id: attributes?.id }));
    // With nothing to patch, the name would briefly be empty. A CNAME cannot avoid that, because it must be alone.
    if (patches.length === 0 && deletes.length > 0 && ![...add, ...remove].some(isAlias)) {
      const { result } = await send<{ posts: Listed[] }>(call, path, { posts: posts.splice(0) });
      patches.push(...result.posts.map(({ id, name, type, content, ttl }) => ({ id, name, type, content, ttl })));
    }
    await send(call, path, { deletes, patches, posts });
  },
};

async function recordsNamed(call: ProviderCall, name: string): Promise<DnsRecord[]> {
  const all = await list<Listed>(call, `/zones/${await zoneOf(call)}/dns_records`, { "name.exact": name });
  // These records may be deleted, so the API's filter is not trusted alone. A name may come back in Unicode.
  const spelled = (text: string): string | null => recordValue(text.replace("*", "_"));
  const own = all.filter((each) => spelled(each.name) === spelled(name) && RECORD_TYPES.includes(each.type));
  return own.map((each) => {
    // Resolvers never see the address of a proxied record.
    const automatic = each.proxied ? Math.ceil(call.settings.ttl_ms / 1_000) : AUTOMATIC.seconds;
    const ttl = each.proxied || each.ttl === AUTOMATIC.ttl ? automatic : each.ttl;
    return { type: each.type, value: each.content, ttl, attributes: each };
  });
}

/** A host that a proxied wildcard has served stays proxied. */
async function wildcardRecords(call: ProviderCall): Promise<DnsRecord[]> {
  for (const parent of suffixesOf(call.host).slice(1)) {
    const records = await recordsNamed(call, `*.${parent}`);
    if (records.length > 0) return records;
  }
  return [];
}

async function zoneOf(call: ProviderCall): Promise<string> {
  const known = zones.get(zoneKey(call));
  if (known) return known;
  const names = suffixesOf(call.host).filter((name) => isInZone(name, call.settings));
  const found: { id: string; name: string; status?: string }[] = [];
  // A zone that has moved to another account exists twice, and a pending child zone does not answer yet.
  const isActive = ({ status = "active" }): boolean => status === "active";
  for (const name of names)
    if (!found.some(isActive)) found.push(...(await list<(typeof found)[0]>(call, "/zones", { name })));
  const zone = found.find(isActive) ?? found[0];
  if (!zone) throw new ProviderError(`shows this token no zone for ${call.host}. Add the zone to the token`);
  for (const name of names.filter((each) => each.endsWith(`.${zone.name}`))) {
    // No resolver would see the records that a zone has below a delegation.
    const records = await list<{ name: string; type: string }>(call, `/zones/${zone.id}/dns_records`, {
      "name.exact": name,
    });
    if (records.some((each) => each.type === "NS" && each.name === name))
      throw new ProviderError(`delegates ${name} to a zone that this token cannot edit`);
  }
  if (zones.size >= MAX_KNOWN_ZONES) zones.clear();
  zones.set(zoneKey(call), zone.id);
  return zone.id;
}

async function list<T>(call: ProviderCall, path: string, filter: Record<string, string>): Promise<T[]> {
  const all: T[] = [];
  for (let page = 1; page <= MAX_PAGES; page++) {
    const query = new URLSearchParams({ ...filter, page: String(page), per_page: "50" });
    const { result, result_info } = await send<T[]>(call, `${path}?${query}`);
    all.push(...result);
    // The API's schema promises no totals. Without them, only a full page shows that another may follow.
    const { total_pages: pages, per_page: size } = result_info ?? {};
    if (pages === undefined ? result.length !== size : page >= pages) return all;
  }
  throw new ProviderError(`lists more than ${MAX_PAGES} pages for ${call.host}`);
}

async function send<T>(call: ProviderCall, path: string, body?: object): Promise<Envelope<T>> {
  const { token = "" } = call.settings;
  const response = await fetch(apiOf(call) + path, {
    ...(body && { method: "POST", body: JSON.stringify(body) }),
    headers: { authorization: `Bearer ${token}`, "content-type": "application/json", "user-agent": USER_AGENT },
    redirect: "manual",
    signal: call.signal,
  });
  const { ok, status, headers } = response;
  const envelope = (await response.json().catch(() => null)) as Envelope<T> | null;
  if (ok && envelope?.success) return envelope;
  if (status === 429)
    throw new ProviderError(
      "limits the rate of calls (429)",
      parseRetryAfter(headers.get("retry-after")) || LIMITED_FOR_MS,
    );
  // The zone may have been created again, with another id.
  if (status < 500) zones.delete(zoneKey(call));
  const [first] = envelope?.errors ?? [];
  const error = first?.error_chain?.[0] ?? first;
  const cause = error ? `: ${error.message.replaceAll(token, "…")} (${error.code})` : "";
  const isRefused = status === 401 || status === 403;
  throw new ProviderError(
    `${isRefused ? "refuses the token, which needs Zone > DNS > Edit" : `responded with ${status}`}${cause}`,
  );
}
