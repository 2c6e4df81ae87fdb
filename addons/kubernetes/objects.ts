/** The fields of Kubernetes objects that the agent reads. The API server has validated them. */

export interface KubernetesObject {
  readonly metadata: {
    readonly name: string;
    readonly namespace: string;
    readonly uid: string;
    readonly resourceVersion: string;
    readonly deletionTimestamp?: string;
    readonly labels?: Readonly<Record<string, string>>;
    readonly annotations?: Readonly<Record<string, string>>;
  };
}

export interface LoadBalanced extends KubernetesObject {
  readonly status?: { readonly loadBalancer?: { readonly ingress?: readonly { ip?: string; hostname?: string }[] } };
}

export interface Port {
  readonly name?: string;
  readonly port: number;
  readonly protocol?: string;
  readonly appProtocol?: string;
}

export interface Service extends LoadBalanced {
  readonly spec: {
    readonly type?: string;
    readonly clusterIP?: string;
    readonly selector?: object;
    readonly ports?: readonly Port[];
    readonly externalIPs?: readonly string[];
    readonly externalName?: string;
  };
}

export interface EndpointSlice extends KubernetesObject {
  readonly addressType: "IPv4" | "IPv6" | "FQDN";
  readonly ports: readonly Partial<Port>[] | null;
  readonly endpoints:
    | readonly { addresses: string[]; conditions?: { ready?: boolean; terminating?: boolean } }[]
    | null;
}

interface IngressBackend {
  readonly service?: { readonly name: string; readonly port: { readonly name?: string; readonly number?: number } };
}

export interface IngressPath {
  readonly path?: string;
  readonly pathType?: string;
  readonly backend: IngressBackend;
}

export interface Ingress extends LoadBalanced {
  readonly spec: {
    readonly ingressClassName?: string;
    readonly defaultBackend?: IngressBackend;
    readonly tls?: readonly { hosts?: string[] }[];
    readonly rules?: readonly { host?: string; http?: { paths: IngressPath[] } }[];
  };
}

export interface Condition {
  readonly type: string;
  readonly status: string;
}

export interface Listener {
  readonly name: string;
  readonly protocol: string;
  readonly port: number;
  readonly hostname?: string;
  readonly allowedRoutes?: { readonly namespaces?: { from?: string }; readonly kinds?: readonly { kind: string }[] };
}

export interface Gateway extends KubernetesObject {
  readonly spec: { readonly gatewayClassName?: string; readonly listeners: readonly Listener[] };
  readonly status?: {
    readonly addresses?: readonly { value: string }[];
    readonly listeners?: readonly { name: string; conditions?: Condition[] }[];
  };
}

export interface Reference {
  readonly kind?: string;
  readonly name: string;
  readonly namespace?: string;
  readonly sectionName?: string;
  readonly port?: number;
}

interface Match {
  readonly path?: { readonly type?: string; readonly value?: string };
  /** An HTTP method, or a gRPC service and method. */
  readonly method?: string | object;
  readonly headers?: readonly object[];
  readonly queryParams?: readonly object[];
}

/** An HTTPRoute or a GRPCRoute. */
export interface Route extends KubernetesObject {
  readonly spec: {
    readonly parentRefs?: readonly Reference[];
    readonly hostnames?: readonly string[];
    readonly rules?: readonly { matches?: Match[]; backendRefs?: (Reference & { weight?: number })[] }[];
  };
  readonly status?: { readonly parents?: readonly { parentRef: Reference; conditions?: Condition[] }[] };
}

export function keyOf({ namespace, name }: { readonly namespace: string; readonly name: string }): string {
  return `${namespace}/${name}`;
}
