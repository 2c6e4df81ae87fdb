/** The JSON form of DNS over HTTPS. No RFC defines it, so it follows the public resolvers of Cloudflare and Google. */

import * as types from "@dnsquery/dns-packet/types.js";
import type { z } from "@hono/zod-openapi";
import type { Question, Resolution, ResourceRecord } from "../formats/index.ts";
import type { dnsJsonSchema } from "./descriptions.ts";

const MAX_TYPE = 65_535;
/** The types of RFC 9460, which the packet library knows only by number. */
const NEWER_TYPES: Readonly<Record<string, number>> = { SVCB: 64, HTTPS: 65 };

/** Accepts a mnemonic such as `srv`, or a number. Null for anything else. */
export function recordType(typed: string): string | null {
  const number = /^\d+$/.test(typed) ? Number(typed) : numberOf(typed);
  return number > 0 && number <= MAX_TYPE ? types.toString(number) : null;
}

export function jsonForm(question: Question, resolution: Resolution): z.output<typeof dnsJsonSchema> {
  const { rcode, answers, authorities, additionals } = resolution;
  return {
    Status: rcode,
    TC: false,
    RD: true,
    RA: false,
    AD: false,
    CD: false,
    Question: [{ name: absolute(question.name), type: numberOf(question.type) }],
    ...(answers.length > 0 && { Answer: answers.map(jsonRecord) }),
    ...(authorities.length > 0 && { Authority: authorities.map(jsonRecord) }),
    ...(additionals.length > 0 && { Additional: additionals.map(jsonRecord) }),
  };
}

function jsonRecord(record: ResourceRecord): { name: string; type: number; TTL: number; data: string } {
  return { name: absolute(record.name), type: numberOf(record.type), TTL: record.ttl, data: textOf(record) };
}

/** Formats a record's data as in a zone file (RFC 1035 §5.1). */
function textOf({ type, data }: ResourceRecord): string {
  switch (type) {
    case "A":
    case "AAAA":
      return data;
    case "CNAME":
      return absolute(data);
    case "TXT":
      return data.map((text) => `"${text.replace(/["\\]/g, "\\$&")}"`).join(" ");
    case "SRV":
      return `${data.priority} ${data.weight} ${data.port} ${absolute(data.target)}`;
    case "SOA": {
      const { mname, rname, serial, refresh, retry, expire, minimum } = data;
      return [absolute(mname), absolute(rname), serial, refresh, retry, expire, minimum].join(" ");
    }
  }
}

function numberOf(type: string): number {
  return NEWER_TYPES[type.toUpperCase()] ?? types.toType(type as types.RecordType);
}

function absolute(name: string): string {
  return name.endsWith(".") ? name : `${name}.`;
}
