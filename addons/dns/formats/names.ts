/** The meaning of a DNS name. The forms are those of Consul, so that its clients keep their configuration. */
import ipaddr from "ipaddr.js";

export interface ServiceName {
  readonly kind: "service";
  readonly zone: string;
  /** `SERVICE` or `TAG.SERVICE`. Both parts may contain dots, so only the catalog can separate them. */
  readonly subject: string;
  /** The URL scheme to prefer if a cluster has several endpoints. */
  readonly scheme: string | null;
  readonly namespace: string | null;
  readonly region: string | null;
  /** Leaves out the fallbacks, for clients that ignore order and priorities. */
  readonly isNearestOnly: boolean;
}

/** A name whose records do not depend on the catalog. */
export type FixedName =
  | { readonly kind: "address"; readonly zone: string; readonly address: string }
  /**
   * A `parent` name has no records, but names below it may. It must not get NXDOMAIN, which would deny the names below
   * it too (RFC 8020).
   */
  | { readonly kind: "apex" | "parent" | "unknown"; readonly zone: string }
  | { readonly kind: "foreign" };

const ZONES = ["mpreg", "consul"];
const MAX_NAME_LENGTH = 253;

const SCOPE = String.raw`(?:\.(?<namespace>[^.]+)\.ns)?(?:\.(?<region>[^.]+)(?:\.dc)?)?`;
const KEYWORD = "(?<keyword>service|nearest)";
const SERVICE_FORMS = [
  // RFC 2782, where the protocol may be a tag: _checkout._gpu.service
  new RegExp(String.raw`^_(?<subject>[^.]+)\._(?:tcp|(?<tag>[^.]+))(?:\.${KEYWORD})?${SCOPE}$`),
  // Matches `gpu.checkout.service`, also with the prefix `_http._tcp.` that nginx adds.
  new RegExp(String.raw`^(?:_(?<scheme>[a-z]+)\._tcp\.)?(?<subject>.+)\.${KEYWORD}${SCOPE}$`),
];
const ADDRESS = /^([\da-f]{8}|[\da-f]{32})\.addr$/;
const PARENT = new RegExp(String.raw`^(?:\._[^.]+)?(?:\.(?:service|nearest|ns))?${SCOPE}$`);

export function canonical(name: string): string {
  return name.toLowerCase().replace(/\.$/, "");
}

/** Within the limits of RFC 1035 §2.3.4, which the packet library does not check when it writes a name. */
export function isDomainName(name: string): boolean {
  const text = canonical(name);
  return text.length <= MAX_NAME_LENGTH && text.split(".").every((label) => /^[ -~]{1,63}$/.test(label));
}

export function parseName(name: string): ServiceName | FixedName {
  const labels = canonical(name).split(".");
  const zone = labels.pop() ?? "";
  if (!ZONES.includes(zone)) return { kind: "foreign" };
  if (labels.length === 0) return { kind: "apex", zone };
  if (!isDomainName(name)) return { kind: "unknown", zone };
  const local = labels.join(".");
  const hex = ADDRESS.exec(local)?.[1];
  if (hex !== undefined) {
    const bytes = [...Uint8Array.fromHex(hex)];
    return { kind: "address", zone, address: ipaddr.fromByteArray(bytes).toString() };
  }
  const parts = SERVICE_FORMS.map((form) => form.exec(local)?.groups).find((groups) => groups !== undefined);
  if (parts === undefined) return { kind: PARENT.test(`.${local}`) ? "parent" : "unknown", zone };
  const { tag, subject = "", scheme = null, namespace = null, region = null, keyword } = parts;
  if (subject.startsWith("_")) return { kind: "parent", zone };
  const tagged = tag === undefined ? subject : `${tag}.${subject}`;
  return { kind: "service", zone, subject: tagged, scheme, namespace, region, isNearestOnly: keyword === "nearest" };
}

/** The target of an SRV record must be a name. This one contains the address, so it resolves without the catalog. */
export function nameOfAddress(address: string, zone: string): string {
  const bytes = ipaddr.parse(address).toByteArray();
  return `${Uint8Array.from(bytes).toHex()}.addr.${zone}`;
}
