/** Dynamic updates (RFC 2136) over TCP, because a Worker has no UDP. A server applies an update as one transaction. */
import * as packets from "@dnsquery/dns-packet";
import { isPublicHost } from "../../../hub-core/base/network/public-host.ts";
import { recordValue } from "../../../hub-core/services/declaration/dns-values.ts";
import type { DnsRecord } from "../../../hub-core/sites/dns/calls.ts";
import { joined, NO_BYTES } from "../../../lib/bytes.ts";
import { isAlias, PRIVATE_ADDRESS, type Provider, type ProviderCall, ProviderError, suffixesOf } from "./provider.ts";
import { CLASS_ANY, sign, wordAt, words } from "./tsig.ts";

const UPDATE_FLAGS = 5 << 11;
/** It marks a record to delete, or a type that must be absent. The library has no name for it. */
const CLASS_NONE = 254;
const CLASS_IN = 1;
const TYPE_CNAME = 5;
const TYPE_SOA = 6;
const NXDOMAIN = 3;
/** NS, SOA, MX, TXT, SRV, SSHFP, HTTPS and CAA. */
const USUAL_TYPES = [2, 6, 15, 16, 33, 44, 65, 257];
const NOT_ALONE = "has records of other types at this name, so it cannot be a CNAME. Use an address";
const FAULTS: Readonly<Record<number, string>> = {
  2: "failed (SERVFAIL). See its log",
  4: "does not support updates (NOTIMP)",
  5: "refuses (REFUSED). Check that it has the zone, and that the key may update it",
  7: NOT_ALONE,
  // PowerDNS gives no further reason for a wrong key.
  9: "refuses (NOTAUTH). Check dns.zone, dns.key_name and dns.secret, and that it is an hmac-sha256 key that may update the zone",
  10: "finds the host outside dns.zone (NOTZONE)",
};

export const rfc2136: Provider = {
  serverOf: (call) => addressOf(call).hostname,
  read,

  async change(call, { keep, remove, add }) {
    await update(call, [...keep, ...add], remove);
    // A server silently ignores a CNAME beside other records (§3.4.2.2), and the update excludes only the usual types.
    if (!add.some(isAlias) || (await read(call)).length > 0) return;
    await update(call, remove, []);
    throw new ProviderError(NOT_ALONE);
  },
};

async function read(call: ProviderCall): Promise<DnsRecord[]> {
  const ask = async (asked: "A" | "AAAA"): Promise<DnsRecord[]> => {
    const query = packets.encode({ id: randomId(), questions: [{ name: call.host, type: asked }] });
    const { flags = 0, answers = [] } = await exchange(call, query);
    if (!(flags & packets.AUTHORITATIVE_ANSWER))
      throw new ProviderError(`is not authoritative for ${call.host}. Name the zone's primary server`);
    // Both responses have a CNAME, and then the records of its target.
    const own = answers.filter(({ name }) => name.toLowerCase() === call.host);
    return own.flatMap(({ type, data, ttl = 0 }) =>
      type === asked || (type === "CNAME" && asked === "A") ? [{ type, value: String(data), ttl } as DnsRecord] : [],
    );
  };
  // A call may hold only one of the hub's connections.
  return [...(await ask("A")), ...(await ask("AAAA"))];
}

async function update(call: ProviderCall, wanted: readonly DnsRecord[], unwanted: readonly DnsRecord[]): Promise<void> {
  const name = packets.name.encode(call.host);
  const encoded = ({ type, value, ttl }: DnsRecord): Uint8Array =>
    packets.answer.encode({ name: call.host, type, ttl, data: value });
  // Knot ignores the TTL of a record that it already has, so the wanted records are replaced too.
  const deletions = [...unwanted, ...wanted].map((record) => {
    // PowerDNS would compare the target's upper and lower case, which its responses do not keep.
    if (isAlias(record)) return joined([name, words(TYPE_CNAME, CLASS_ANY, 0, 0, 0)]);
    const bytes = encoded(record);
    bytes.set(words(CLASS_NONE, 0, 0), name.length + 2);
    return bytes;
  });
  // A CNAME and addresses exclude each other, so deletions go first. No query sees the state in between.
  const updates = [...deletions, ...wanted.map(encoded)];
  const absent = wanted.some(isAlias)
    ? USUAL_TYPES.map((type) => joined([name, words(type, CLASS_NONE, 0, 0, 0)]))
    : [];
  const header = words(randomId(), UPDATE_FLAGS, 1, absent.length, updates.length, 0);
  const zone = joined([packets.name.encode(await zoneOf(call)), words(TYPE_SOA, CLASS_IN)]);
  await exchange(call, joined([header, zone, ...absent, ...updates]));
}

/** A server accepts an update of a child zone's name in the parent zone, where no resolver sees it. */
async function zoneOf(call: ProviderCall): Promise<string> {
  const declared = recordValue(call.settings.zone ?? "") ?? "";
  for (const name of suffixesOf(call.host).filter((each) => each.endsWith(`.${declared}`))) {
    const { answers = [] } = await exchange(
      call,
      packets.encode({ id: randomId(), questions: [{ name, type: "SOA" }] }),
    );
    // For a CNAME, the response describes the zone of its target.
    if (answers.some((each) => each.type === "SOA" && each.name.toLowerCase() === name)) return name;
  }
  return declared;
}

function randomId(): number {
  return wordAt(crypto.getRandomValues(new Uint8Array(2)), 0);
}

/** Queries are signed too, so that they reveal a revoked key, and see the same view of the zone as updates. */
async function exchange(call: ProviderCall, message: Uint8Array): Promise<packets.Packet> {
  const { bytes, isAuthentic } = await sign(message, call.settings.key_name ?? "", call.settings.secret ?? "");
  const response = await overTcp(call, bytes);
  const isSigned = await isAuthentic(response);
  const code = wordAt(response, 2) & 0xf;
  if (code !== 0 && code !== NXDOMAIN) throw new ProviderError(FAULTS[code] ?? `responded with the error ${code}`);
  if (!isSigned) throw new ProviderError("did not sign its response with the key");
  return packets.decode(response);
}

async function overTcp(call: ProviderCall, message: Uint8Array): Promise<Uint8Array> {
  const socket = open(call);
  const close = (): void => void socket.close().catch(() => undefined);
  socket.closed.catch(() => undefined);
  call.signal.addEventListener("abort", close);
  try {
    await socket.opened;
    // An update that has timed out must not arrive after a newer one.
    call.signal.throwIfAborted();
    await socket.writable.getWriter().write(joined([words(message.length), message]));
    const reader = socket.readable.getReader();
    let received = NO_BYTES;
    while (received.length < 2 + wordAt(received, 0)) {
      const { done, value } = await reader.read();
      if (done) throw new ProviderError("closed the connection without a DNS response");
      received = joined([received, value]);
    }
    return received.slice(2, 2 + wordAt(received, 0));
  } finally {
    close();
  }
}

function addressOf({ settings: { server = "" } }: ProviderCall): URL {
  const isBareIpv6 = /^[^[]*:.*:/.test(server);
  const url = URL.parse(`dns://${isBareIpv6 ? `[${server}]` : server}`);
  if (!url?.hostname || url.pathname) throw new ProviderError("is not an address, expected HOST or HOST:PORT");
  return url;
}

function open(call: ProviderCall): Socket {
  const { reach, env, connect } = call;
  const url = addressOf(call);
  // A primary server is often private. Other ports may belong to other programs, so the rule for endpoints applies.
  if (url.port === "" || url.port === "53") return connect(`${url.hostname}:53`);
  if (!reach.mayBePrivate && !isPublicHost(url.hostname)) throw new ProviderError(`${PRIVATE_ADDRESS} or port 53`);
  return env.CLUSTERS ? env.CLUSTERS.connect(url.host) : connect(url.host);
}
