export { MAX_MESSAGE_BYTES, type Query, readQuery, writeResponse } from "./messages.ts";
export { canonical, isDomainName, parseName, type ServiceName } from "./names.ts";
export {
  type DnsEndpoint,
  type DnsRecord,
  failure,
  fixedRecords,
  hostRecords,
  lacksIpv4,
  type Question,
  RCODE,
  type Resolution,
  serviceRecords,
  TTL_S,
} from "./records.ts";
