/** The addresses of a Service's own load balancer. Clouds configure it through annotations. */
import type { Settings } from "./annotations.ts";
import { type Address, balancerHosts, itemsOf, originOf, UNNAMED_TLS } from "./exposure.ts";
import type { Service } from "./objects.ts";

const CLOUD = "service.beta.kubernetes.io/";
const WITH_TLS: Readonly<Record<string, string>> = { http: "https", tcp: "tls", grpc: "grpcs" };

export function balancerAddresses(service: Service, settings: Settings): Address[] {
  const { type = "LoadBalancer", externalIPs = [] } = service.spec;
  const { port } = settings.port;
  const annotations = service.metadata.annotations ?? {};
  // The status may keep its address after a change of the type.
  const hosts = type === "LoadBalancer" ? balancerHosts(service) : [];
  const addsTls = settings.schemeFrom !== "annotation" && endsTls(annotations, settings);
  const speaksHttp = /^https?$/.test(annotations[`${CLOUD}aws-load-balancer-backend-protocol`] ?? "");
  const scheme = addsTls ? (speaksHttp ? "https" : (WITH_TLS[settings.scheme] ?? settings.scheme)) : settings.scheme;
  const isSecure = scheme.endsWith("s");
  const published = itemsOf(annotations["external-dns.alpha.kubernetes.io/hostname"]).filter((name) => name[0] !== "*");
  const isNamed = isSecure && hosts.length > 0 && published.length > 0;
  const guess = isInternal(service)
    ? "the load balancer is internal"
    : isSecure && !isNamed
      ? UNNAMED_TLS
      : schemeGuess(settings);
  return [
    ...(isNamed ? published : hosts).map((host) => ({ url: originOf(scheme, host.replace(/\.$/, ""), port), guess })),
    ...externalIPs.map((host) => ({ url: originOf(settings.scheme, host, port), guess: schemeGuess(settings) })),
  ];
}

export function schemeGuess({ schemeFrom, port }: Settings): string | undefined {
  return schemeFrom === "number" ? `the port ${port.port} does not name its protocol` : undefined;
}

/** Whether the load balancer speaks TLS to clients, whatever the pods speak. */
function endsTls(annotations: Readonly<Record<string, string>>, { port }: Settings): boolean {
  const lists = (key: string, otherwise: string): boolean =>
    itemsOf(annotations[`${CLOUD}${key}`] || otherwise).some((item) => ["*", port.name, `${port.port}`].includes(item));
  if (annotations[`${CLOUD}aws-load-balancer-ssl-cert`]) return lists("aws-load-balancer-ssl-ports", "*");
  if (annotations[`${CLOUD}do-loadbalancer-certificate-id`] || annotations[`${CLOUD}do-loadbalancer-certificate-name`])
    return lists("do-loadbalancer-tls-ports", "443");
  return lists("oci-load-balancer-ssl-ports", "") || annotations["load-balancer.hetzner.cloud/protocol"] === "https";
}

/** AWS, Azure and Oracle have a key that ends in `-internal`. AWS and Google also have one with the value `internal`. */
export function isInternal({ metadata }: Service): boolean {
  return Object.entries(metadata.annotations ?? {}).some(([key, value]) =>
    key.endsWith("load-balancer-internal")
      ? value !== "false"
      : /load-balancer-(scheme|type)$/.test(key) && value.toLowerCase() === "internal",
  );
}
