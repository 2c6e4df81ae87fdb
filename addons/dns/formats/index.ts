export { MAX_MESSAGE_BYTES, type Query, readQuery, writeResponse } from "./messages.ts";
export { canonical, isDomainName, parseName, type ServiceName } from "./names.ts";
export {
  type DnsEndpoint,
  failure,
  fixedRecords,
  hostRecords,
  lacksIpv4,
  type Question,
  RCODE,
  type Resolution,
  type ResourceRecord,
  serviceRecords,
  TTL_S,
} from "./records.ts";
