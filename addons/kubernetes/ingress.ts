/** The addresses of an Ingress. Its specification leaves ports and most of TLS to the controller's annotations. */
import { z } from "zod";
import { balancerHosts, EXACT_PATH, type Exposure, itemsOf, originOf, UNNAMED_TLS } from "./exposure.ts";
import { type Ingress, type IngressPath, keyOf } from "./objects.ts";

type Annotations = Readonly<Record<string, string>>;

interface Listener {
  readonly isSecure: boolean;
  readonly port: number;
  readonly guess?: string | undefined;
}

const ALB = "alb.ingress.kubernetes.io/";
const AZURE = "appgw.ingress.kubernetes.io/";
const NGINX = "nginx.ingress.kubernetes.io/";
const TRAEFIK = "traefik.ingress.kubernetes.io/";

/** Each of these makes its controller serve HTTPS without an entry in `spec.tls`. */
const TLS_ANNOTATIONS: Readonly<Record<string, RegExp>> = {
  [`${AZURE}appgw-ssl-certificate`]: /./,
  [`${NGINX}force-ssl-redirect`]: /^true$/i,
  [`${NGINX}ssl-passthrough`]: /^true$/i,
  [`${TRAEFIK}router.entrypoints`]: /\b(websecure|https)\b/,
  [`${TRAEFIK}router.tls`]: /^true$/i,
  [`${TRAEFIK}router.tls.certresolver`]: /./,
  "ingress.gcp.kubernetes.io/pre-shared-cert": /./,
  "konghq.com/protocols": /\b(https|grpcs)\b/,
  "kubernetes.io/ingress.allow-http": /^false$/i,
  "networking.gke.io/managed-certificates": /./,
  "route.openshift.io/termination": /./,
};
const listenPortsSchema = z.array(z.record(z.string(), z.int().min(1).max(65_535)));

export function ingressExposures(ingress: Ingress): Exposure[] {
  const { name, namespace, annotations = {} } = ingress.metadata;
  const { rules = [], defaultBackend } = ingress.spec;
  // A canary gets only some requests for its address, and a redirect gets none.
  if (annotations[`${NGINX}canary`] === "true") return [];
  if (annotations[`${NGINX}permanent-redirect`] || annotations[`${NGINX}temporal-redirect`]) return [];
  const isGrpc = /^grpc/i.test(
    annotations[`${NGINX}backend-protocol`] ?? annotations[`${ALB}backend-protocol-version`] ?? "",
  );
  const balancers = balancerHosts(ingress);
  const expose = (host: string | undefined, { path = "", pathType, backend: { service } }: IngressPath): Exposure[] =>
    (host ? [host] : balancers).flatMap((each) =>
      listenersOf(ingress, host).flatMap(({ isSecure, port, guess }) => {
        if (service === undefined) return [];
        const guesses = [
          guess,
          balancers.length === 0 && `no controller has given the Ingress ${name} an address`,
          isSecure && !host && UNNAMED_TLS,
          pathType === "Exact" && EXACT_PATH,
        ];
        return {
          service: keyOf({ namespace, name: service.name }),
          port: service.port.number ?? service.port.name,
          url: originOf(`${isGrpc ? "grpc" : "http"}${isSecure ? "s" : ""}`, each, port),
          path: prefixOf(path, annotations),
          guess: guesses.find(Boolean) || undefined,
        };
      }),
    );
  return [
    ...rules.flatMap(({ host, http }) => (http?.paths ?? []).flatMap((path) => expose(host, path))),
    ...(defaultBackend ? expose(undefined, { backend: defaultBackend }) : []),
  ];
}

function listenersOf({ metadata: { annotations = {} }, spec }: Ingress, host: string | undefined): Listener[] {
  const ingressClass = spec.ingressClassName ?? annotations["kubernetes.io/ingress.class"];
  const isAlb = ingressClass === "alb" || Object.keys(annotations).some((key) => key.startsWith(ALB));
  if (isAlb) return albListeners(annotations);
  const isSecure =
    Object.entries(TLS_ANNOTATIONS).some(([key, value]) => value.test(annotations[key] ?? "")) ||
    (host !== undefined && (spec.tls ?? []).some(({ hosts = [host] }) => hosts.some((name) => certifies(name, host))));
  const own = itemsOf(annotations[`${TRAEFIK}router.entrypoints`]);
  const isUnknown = own.length > 0 && !own.some((name) => /^(web|websecure|https?)$/.test(name));
  const port = Number(/^\d{1,5}$/.exec(annotations[`${AZURE}override-frontend-port`] ?? "")) || (isSecure ? 443 : 80);
  return [
    { isSecure, port, guess: isUnknown ? `only Traefik knows the port of the entry point ${own[0]}` : undefined },
  ];
}

/** AWS opens no port because of `spec.tls`. It uses that field only to find certificates. */
function albListeners(annotations: Annotations): Listener[] {
  const isSecure = Boolean(annotations[`${ALB}certificate-arn`]);
  const usual = { isSecure, port: isSecure ? 443 : 80 };
  const written = annotations[`${ALB}listen-ports`];
  if (written === undefined) return [usual];
  try {
    const ports = listenPortsSchema.parse(JSON.parse(written)).flatMap((entry) => Object.entries(entry));
    return ports.map(([protocol, port]) => ({ isSecure: protocol === "HTTPS", port }));
  } catch {
    return [{ ...usual, guess: `${ALB}listen-ports is invalid` }];
  }
}

/** A certificate's wildcard stands for exactly one label. */
function certifies(name: string, host: string): boolean {
  return name === host || name === host.replace(/^[^.]+/, "*");
}

/** Removes the end of the patterns that stand for a prefix: `/shop/*`, and with nginx `/shop(/|$)(.*)` or `/shop/?(.*)`. */
function prefixOf(path: string, annotations: Annotations): string {
  const isPattern = annotations[`${NGINX}use-regex`] === "true" || annotations[`${NGINX}rewrite-target`] !== undefined;
  return path.replace(isPattern ? /(\(\/\|\$\)|\/\??)(\(\.\*\)|\.\*)$/ : /\/\*$/, "/");
}
