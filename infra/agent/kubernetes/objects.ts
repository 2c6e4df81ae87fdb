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
  readonly spec: { readonly ports?: readonly Port[]; readonly externalIPs?: readonly string[] };
}

export interface EndpointSlice extends KubernetesObject {
  readonly addressType: "IPv4" | "IPv6" | "FQDN";
  readonly ports: readonly Partial<Port>[] | null;
  readonly endpoints:
    | readonly { addresses: string[]; conditions?: { ready?: boolean; terminating?: boolean } }[]
    | null;
}

export interface IngressBackend {
  readonly service?: { readonly name: string; readonly port: { readonly name?: string; readonly number?: number } };
}

export interface Ingress extends LoadBalanced {
  readonly spec: {
    readonly defaultBackend?: IngressBackend;
    readonly tls?: readonly { hosts?: string[] }[];
    readonly rules?: readonly { host?: string; http?: { paths: { path?: string; backend: IngressBackend }[] } }[];
  };
}

export interface Gateway extends KubernetesObject {
  readonly spec: { readonly listeners: readonly { name: string; protocol: string; port: number; hostname?: string }[] };
  readonly status?: { readonly addresses?: readonly { value: string }[] };
}

export interface Reference {
  readonly kind?: string;
  readonly name: string;
  readonly namespace?: string;
  readonly sectionName?: string;
  readonly port?: number;
}

/** An HTTPRoute or a GRPCRoute. */
export interface Route extends KubernetesObject {
  readonly spec: {
    readonly hostnames?: readonly string[];
    readonly rules?: readonly { matches?: { path?: { value?: string } }[]; backendRefs?: Reference[] }[];
  };
  readonly status?: {
    readonly parents?: readonly { parentRef: Reference; conditions?: { type: string; status: string }[] }[];
  };
}

export function keyOf({ namespace, name }: { readonly namespace: string; readonly name: string }): string {
  return `${namespace}/${name}`;
}
