/** Signs a DNS message with HMAC-SHA-256, and verifies the response (RFC 8945). */
import * as packets from "@dnsquery/dns-packet";
import { joined } from "../../../lib/bytes.ts";
import { ProviderError } from "./provider.ts";

export interface Signed {
  readonly bytes: Uint8Array;
  /** False if the response lacks a valid signature. Throws if the server has refused ours. */
  isAuthentic(response: Uint8Array): Promise<boolean>;
}

const ALGORITHM = packets.name.encode("hmac-sha256");
const HEADER_BYTES = 12;
export const CLASS_ANY = 255;
const FUDGE_SECONDS = 300;
const ERRORS: Readonly<Record<number, string>> = {
  16: "refuses the signature (BADSIG). Check dns.secret",
  17: "refuses the key (BADKEY). Check dns.key_name, and that it is an hmac-sha256 key that may update the zone",
  18: "refuses the time of the signature (BADTIME). Check the clocks",
};

/** Encodes 16-bit numbers in network order. */
export function words(...numbers: readonly number[]): Uint8Array {
  return Uint8Array.from(numbers.flatMap((each) => [each >> 8, each]));
}

export function wordAt(bytes: Uint8Array, at: number): number {
  return 256 * (bytes[at] ?? 0) + (bytes[at + 1] ?? 0);
}

export async function sign(message: Uint8Array, keyName: string, secret: string): Promise<Signed> {
  const raw = Uint8Array.fromBase64(secret);
  const key = await crypto.subtle.importKey("raw", raw, { name: "HMAC", hash: "SHA-256" }, false, ["sign", "verify"]);
  const name = keyName.toLowerCase();
  /** The input of a MAC (§4.3). `rest` is the error and the other data. */
  const covered = (parts: readonly Uint8Array[], time: Uint8Array, rest: Uint8Array): Uint8Array<ArrayBuffer> =>
    joined([...parts, packets.name.encode(name), words(CLASS_ANY, 0, 0), ALGORITHM, time, rest]).slice();
  const seconds = Math.floor(Date.now() / 1_000);
  const time = words(seconds / 2 ** 32, seconds >>> 16, seconds, FUDGE_SECONDS);
  const digest = new Uint8Array(await crypto.subtle.sign("HMAC", key, covered([message], time, words(0, 0))));
  const mac = joined([words(digest.length), digest]);
  const data = joined([ALGORITHM, time, mac, message.subarray(0, 2), words(0, 0)]);
  return {
    bytes: joined([recounted(message, 1), packets.answer.encode({ name, type: "TSIG", class: "ANY", data })]),
    // The response's MAC covers ours, so an old response cannot be replayed.
    async isAuthentic(response) {
      const start = lastRecordAt(response);
      const record = wordAt(response, 10) > 0 ? packets.answer.decode(response, start) : null;
      if (record?.type !== "TSIG") return false;
      const fields = record.data.subarray(ALGORITHM.length);
      const macEnd = 10 + wordAt(fields, 8);
      const rest = fields.subarray(macEnd + 2);
      const error = ERRORS[wordAt(rest, 0)];
      if (error) throw new ProviderError(error);
      const input = covered([mac, recounted(response.subarray(0, start), -1)], fields.subarray(0, 8), rest);
      return crypto.subtle.verify("HMAC", key, fields.slice(10, macEnd), input);
    },
  };
}

/** Changes the header's count of additional records. */
function recounted(message: Uint8Array, by: number): Uint8Array {
  return joined([message.subarray(0, 10), words(wordAt(message, 10) + by), message.subarray(HEADER_BYTES)]);
}

function lastRecordAt(message: Uint8Array): number {
  const questions = wordAt(message, 4);
  const entries = questions + wordAt(message, 6) + wordAt(message, 8) + wordAt(message, 10);
  let at = HEADER_BYTES;
  for (let i = 0; i < entries - 1; i++) {
    const { decode } = i < questions ? packets.question : packets.answer;
    decode(message, at);
    // The library's types lack this count.
    at += (decode as unknown as { bytes: number }).bytes;
  }
  return at;
}
