/** The terms that the three sources of addresses share: load balancers, Ingresses and routes. */
import { urlOf } from "../../hub-core/base/network/endpoint-address.ts";
import type { LoadBalanced } from "./objects.ts";

export interface Address {
  readonly url: string;
  /** The reason why the URL may not lead to the Service, if the objects leave that open. */
  readonly guess?: string | undefined;
}

/** A rule of an Ingress or a route that leads to a port of a Service. Its URL has no path. */
export interface Exposure extends Address {
  readonly service: string;
  readonly port: string | number | undefined;
  readonly path: string;
}

export function originOf(scheme: string, host: string, port: number): string {
  const url = urlOf({ scheme, host, port });
  const isDefaultPort = (scheme === "http" && port === 80) || (scheme === "https" && port === 443);
  return isDefaultPort ? url.slice(0, url.lastIndexOf(":")) : url;
}

/** Names come first, because Cloudflare's proxy cannot fetch a bare IP address. */
export function balancerHosts({ status }: LoadBalanced): string[] {
  return (status?.loadBalancer?.ingress ?? []).flatMap(({ hostname, ip }) => hostname ?? ip ?? []);
}

export function itemsOf(annotation: string | undefined): string[] {
  return annotation?.split(/[\s,]+/).filter((item) => item !== "") ?? [];
}

export function preferring<T>(items: readonly T[], isPreferred: (item: T) => boolean): readonly T[] {
  return items.some(isPreferred) ? items.filter(isPreferred) : items;
}

export const EXACT_PATH = "the rule matches one exact path, and none below it";
export const UNNAMED_TLS = "the certificate is probably not valid for the load balancer's own address";
