/** Queries and responses as bytes (RFC 1035 §4), with EDNS (RFC 6891). */
import * as packets from "@dnsquery/dns-packet";
import { type Question, RCODE, type Resolution, type ResourceRecord } from "./records.ts";

export const MAX_MESSAGE_BYTES = 65_535;
const HEADER_BYTES = 12;
const PLAIN_UDP_BYTES = 512;
/** The size of the queries that we accept over UDP. It is IPv6's smallest MTU less the IP and UDP headers. */
const EDNS_UDP_BYTES = 1_232;
/** The largest datagram. A client gets the size that it asks for, because HAProxy does not retry over TCP. */
const MAX_UDP_BYTES = 65_507;
/** The two highest bits mark a pointer, and the other 14 are its offset (RFC 1035 §4.1.4). */
const POINTER = 0xc000;
const MAX_OFFSET = 0x3fff;
const RESPONSE_FLAG = 0x8000;
const OPCODE_MASK = 0x7800;
const ECHOED_FLAGS = OPCODE_MASK | packets.RECURSION_DESIRED | packets.CHECKING_DISABLED;
/** Maximum number of entries in a DNS query: the question, an OPT record and a signature. */
const MAX_QUERY_ENTRIES = 3;

export type Query = {
  readonly id: number;
  readonly flags: number;
  readonly hasEdns: boolean;
  /** The size of the longest response that may be sent over UDP. */
  readonly udpBytes: number;
} & (
  | { readonly error: null; readonly question: Question }
  /** `error` is the response code for a query that is not looked up. */
  | { readonly error: number; readonly question: Question | null }
);

/** The library's type declarations lack these fields. */
interface Opt {
  readonly udpPayloadSize: number;
  readonly ednsVersion: number;
}

/**
 * Parses a DNS query. Returns null if the packet must be ignored: it is too short, or it is itself a response, and
 * answering could start an endless exchange.
 */
export function readQuery(bytes: Uint8Array): Query | null {
  if (bytes.length < HEADER_BYTES) return null;
  const header = new DataView(bytes.buffer, bytes.byteOffset, HEADER_BYTES);
  const plain = { id: header.getUint16(0), flags: header.getUint16(2), hasEdns: false, udpBytes: PLAIN_UDP_BYTES };
  if (plain.flags & RESPONSE_FLAG) return null;
  if (plain.flags & OPCODE_MASK) return { ...plain, error: RCODE.notImp, question: null };
  // Checked first, because the library allocates as many entries as the header claims.
  const entries = [4, 6, 8, 10].reduce((sum, offset) => sum + header.getUint16(offset), 0);
  const body = entries > MAX_QUERY_ENTRIES ? null : decode(bytes);
  if (body === null) return { ...plain, error: RCODE.formErr, question: null };
  const { question, opt } = body;
  const udpBytes = Math.min(MAX_UDP_BYTES, Math.max(PLAIN_UDP_BYTES, opt?.udpPayloadSize ?? 0));
  const query = { ...plain, hasEdns: opt !== undefined, udpBytes, question };
  if (opt && opt.ednsVersion !== 0) return { ...query, error: RCODE.badVers };
  const isServed = ["IN", "ANY"].includes(String(question.class)) && !["AXFR", "IXFR"].includes(question.type);
  return isServed ? { ...query, error: null } : { ...query, error: RCODE.refused };
}

function decode(bytes: Uint8Array): { question: packets.Question; opt: Opt | undefined } | null {
  try {
    const { questions = [], additionals = [] } = packets.decode(bytes);
    const [question] = questions;
    const opts = additionals.filter(({ type }) => type === "OPT");
    if (question === undefined || questions.length > 1 || opts.length > 1) return null;
    // Encode the question again and compare the bytes, because the library silently accepts a truncated question or a
    // dot inside a label.
    const isIntact = packets
      .encode({ questions })
      .subarray(HEADER_BYTES)
      .every((byte, index) => byte === bytes[HEADER_BYTES + index]);
    return isIntact ? { question, opt: opts[0] as Opt | undefined } : null;
  } catch {
    return null;
  }
}

/**
 * Encodes a response of at most `maxBytes`, dropping additional records first. If answers must be dropped too, it sets
 * the TC flag, which makes clients retry over TCP (RFC 2181 §9).
 */
export function writeResponse(query: Query, resolution: Resolution, maxBytes: number): Uint8Array {
  const { rcode } = resolution;
  const opt = { name: ".", type: "OPT", udpPayloadSize: EDNS_UDP_BYTES, extendedRcode: rcode >> 4, options: [] };
  const questions = query.question ? [query.question as packets.Question] : [];
  const last = query.hasEdns ? [packets.answer.encode(opt as unknown as packets.Answer)] : [];
  const room = maxBytes - (last[0]?.length ?? 0);
  const records = new Records(packets.encodingLength({ questions }), query.question?.name);
  const answers = records.add(resolution.answers, room);
  // Only an empty answer has an authority, so there is room for it.
  const authorities = records.add(resolution.authorities, room);
  const isWhole = answers.length === resolution.answers.length;
  const addresses = isWhole ? records.add(resolution.additionals, room) : [];
  // A client would take some of a name's addresses for all of them.
  const additionals = [...(addresses.length === resolution.additionals.length ? addresses : []), ...last];
  const authoritative = rcode === RCODE.ok || rcode === RCODE.nxDomain ? packets.AUTHORITATIVE_ANSWER : 0;
  const flags =
    (query.flags & ECHOED_FLAGS) | authoritative | (isWhole ? 0 : packets.TRUNCATED_RESPONSE) | (rcode & 0xf);
  const head = packets.encode({ id: query.id, type: "response", flags, questions });
  const sections = [answers, authorities, additionals];
  const counts = new DataView(head.buffer, head.byteOffset);
  for (const [index, { length }] of sections.entries()) counts.setUint16(6 + 2 * index, length);
  return Uint8Array.from([head, ...sections.flat()].flatMap((bytes) => [...bytes]));
}

/** Encodes records with compressed names, which the library cannot do. That halves the size of an SRV answer. */
class Records {
  readonly #offsets = new Map<string | undefined, number>();
  #length: number;

  constructor(length: number, questionName: string | undefined) {
    this.#length = length;
    this.#offsets.set(questionName, HEADER_BYTES);
  }

  /** Encodes records until the message would exceed `maxBytes`. */
  add(records: readonly ResourceRecord[], maxBytes: number): Uint8Array[] {
    const encoded: Uint8Array[] = [];
    for (const record of records) {
      const bytes = this.#encode(record);
      if (this.#length + bytes.length > maxBytes) break;
      this.#length += bytes.length;
      encoded.push(bytes);
      // A target must be written in full (RFC 2782), but the record of its address may point to it.
      if (record.type === "SRV")
        this.#offsets.set(record.data.target, this.#length - packets.name.encodingLength(record.data.target));
    }
    return encoded;
  }

  #encode(record: ResourceRecord): Uint8Array {
    const bytes = packets.answer.encode(forLibrary(record));
    const offset = this.#offsets.get(record.name);
    if (offset === undefined || offset > MAX_OFFSET) return bytes;
    const pointer = POINTER | offset;
    return Uint8Array.of(pointer >> 8, pointer & 0xff, ...bytes.subarray(packets.name.encodingLength(record.name)));
  }
}

/** The library overwrites the strings of a TXT record with their bytes, so it gets a copy. */
function forLibrary(record: ResourceRecord): packets.Answer {
  return record.type === "TXT" ? { ...record, data: [...record.data] } : record;
}
