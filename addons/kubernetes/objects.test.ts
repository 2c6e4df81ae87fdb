/** Tests how the agent interprets Kubernetes objects. test/interop runs it against a real API server. */
import { expect, test } from "vitest";
import { PREFIX, type Settings, settingsOf } from "./annotations.ts";
import type { Address } from "./exposure.ts";
import type { EndpointSlice, Gateway, Ingress, Port, Reference, Route, Service } from "./objects.ts";
import { isExternal, podsOf } from "./pods.ts";
import { type Entrances, PublicAddresses } from "./public-address.ts";

const metadata = { name: "shop", namespace: "team", uid: "1", resourceVersion: "1" };

function service(written: Record<string, string> = {}, ports: Port[] = [{ name: "web", port: 80 }]): Service {
  const annotations = Object.fromEntries(Object.entries(written).map(([key, value]) => [PREFIX + key, value]));
  return { metadata: { ...metadata, annotations }, spec: { ports } };
}

function urlsOf(entrances: Partial<Entrances>, of = service()): string[] {
  return addressesOf(entrances, of).map(({ url }) => url);
}

/** A guess ends with a question mark. */
function markedUrlsOf(entrances: Partial<Entrances>, of = service()): string {
  return addressesOf(entrances, of)
    .map(({ url, guess }) => (guess ? `${url}?` : url))
    .join(" ");
}

function addressesOf(entrances: Partial<Entrances>, of: Service): Address[] {
  const none = { ingresses: [], httpRoutes: [], grpcRoutes: [], gateways: new Map() };
  return new PublicAddresses({ ...none, ...entrances }).of(of, settingsOf(of) as Settings);
}

test("annotations are read as people and Helm charts write them", () => {
  const written = {
    service: "",
    scheme: "HTTPS",
    ttl: "60s",
    drain: "True",
    priority: " 1",
    health: "gRPC/shop.Cart",
    tags: "a=1,2\n",
  };
  expect(settingsOf(service(written))).toMatchObject({
    service: "shop",
    scheme: "https",
    ttl: 60,
    drain: true,
    priority: 1,
    health: "grpc/shop.Cart",
    tags: ["a=1,2"],
  });
});

test("`health` and `check` take a check as the files have it", () => {
  const written = { health: "path: /up\nstatus: 204\nheaders:\n  X-Key: a\n", check: "https://a.example/up?x=1" };
  expect(settingsOf(service(written))).toMatchObject({
    health: { path: "/up", status: [204], headers: { "x-key": "a" } },
    check: { url: "https://a.example/up?x=1" },
  });
});

test.each([
  [{ tag: "a" }, "mpreg.dev/tag is unknown"],
  [{ health: "healthz" }, "mpreg.dev/health: expected a path"],
  [{ health: "path: /health\nstatuss: 200" }, "statuss"],
  [{ health: "{ url: https://a.example }" }, "mpreg.dev/health: expected a path"],
  [{ check: "{ path: /health, method: HEAD, body_contains: ok }" }, "another method than HEAD"],
  [{ port: "81" }, "no TCP port 81"],
  [{ priority: "4" }, "mpreg.dev/priority"],
  [{ endpoint: "tcp://db.test" }, "mpreg.dev/endpoint: a host and a port"],
])("the mistake in %o is named", (written, mistake) => {
  expect(settingsOf(service(written))).toEqual({ mistake: expect.stringContaining(mistake) });
});

test.each([
  [{ port: 443 }, "https://[2001:db8::1]"],
  [{ port: 5432 }, "tcp://[2001:db8::1]:5432"],
  [{ port: 80, name: "grpc-api" }, "grpc://[2001:db8::1]:80"],
  [{ port: 81, name: "tcp", appProtocol: "http" }, "http://[2001:db8::1]:81"],
])("the load balancer of the port %o is %s", (port, url) => {
  const status = { loadBalancer: { ingress: [{ ip: "2001:db8::1" }] } };
  expect(urlsOf({}, { ...service({}, [{ port: 53, protocol: "UDP" }, port]), status })).toEqual([url]);
});

test("an Ingress gives a URL for each literal host that leads to the Service's port", () => {
  const rule = (host: string, paths: string[], number = 80) => ({
    host,
    http: { paths: paths.map((path) => ({ path, backend: { service: { name: "shop", port: { number } } } })) },
  });
  const rules = [
    rule("a.test", ["/shop/"]),
    rule("b.test", ["/x", "/y"]),
    rule("*.test", ["/"]),
    rule("c.test", ["/(.*)"]),
    rule("d.test", ["/"], 81),
  ];
  const ingress: Ingress = { metadata, spec: { rules } };
  expect(urlsOf({ ingresses: [ingress] })).toEqual(["http://a.test/shop", "http://b.test"]);
  expect(urlsOf({ ingresses: [{ metadata, spec: { rules, tls: [{ hosts: ["b.test"] }] } }] })).toEqual([
    "https://b.test",
  ]);
  expect(urlsOf({ ingresses: [ingress] }, service({ endpoint: "https://own.test" }))).toEqual(["https://own.test"]);
});

test("a route counts if its Gateway has accepted it and it is in the Service's namespace", () => {
  const listeners = [
    { name: "plain", protocol: "HTTP", port: 8080 },
    { name: "tls", protocol: "HTTPS", port: 443, hostname: "a.test" },
  ];
  const gateway: Gateway = { metadata, spec: { listeners }, status: { addresses: [{ value: "192.0.2.1" }] } };
  const gateways = new Map([["infra/public", gateway]]);
  const route = (parent: Partial<Reference> = {}, status = "True"): Route => ({
    metadata,
    spec: {
      parentRefs: [{ name: "public", namespace: "infra", ...parent }],
      rules: [{ backendRefs: [{ name: "shop", namespace: "team", port: 80 }] }],
    },
    status: {
      parents: [
        { parentRef: { name: "public", namespace: "infra", ...parent }, conditions: [{ type: "Accepted", status }] },
      ],
    },
  });
  expect(urlsOf({ gateways, grpcRoutes: [route()] })).toEqual(["grpcs://a.test:443"]);
  expect(urlsOf({ gateways, httpRoutes: [route({ sectionName: "plain" })] })).toEqual(["http://192.0.2.1:8080"]);
  expect(urlsOf({ gateways, httpRoutes: [route({}, "False")] })).toEqual([]);
  expect(urlsOf({ gateways, httpRoutes: [{ ...route(), metadata: { ...metadata, namespace: "other" } }] })).toEqual([]);
});

const BALANCED = { loadBalancer: { ingress: [{ hostname: "lb.test" }] } };
const ALB = "alb.ingress.kubernetes.io/";
const NGINX = "nginx.ingress.kubernetes.io/";
const AWS = "service.beta.kubernetes.io/aws-load-balancer-";

test.each<[Record<string, string>, object, object, string]>([
  [{}, {}, {}, "http://a.shop.test"],
  [{}, { tls: [{ hosts: ["*.shop.test"] }] }, {}, "https://a.shop.test"],
  [{}, { tls: [{ hosts: ["*.test"] }] }, {}, "http://a.shop.test"],
  [{}, { tls: [{}], ingressClassName: "alb" }, {}, "http://a.shop.test"],
  [{}, {}, { path: "/a", pathType: "Exact" }, "http://a.shop.test/a?"],
  [{ [`${ALB}certificate-arn`]: "arn" }, {}, { path: "/*" }, "https://a.shop.test"],
  [{ [`${ALB}listen-ports`]: '[{"HTTP": 80}, {"HTTPS": 8443}]' }, {}, {}, "https://a.shop.test:8443"],
  [{ [`${ALB}listen-ports`]: "443" }, {}, {}, "http://a.shop.test?"],
  [{ "networking.gke.io/managed-certificates": "a" }, {}, {}, "https://a.shop.test"],
  [{ "appgw.ingress.kubernetes.io/override-frontend-port": "81" }, {}, {}, "http://a.shop.test:81"],
  [{ "traefik.ingress.kubernetes.io/router.entrypoints": "web, websecure" }, {}, {}, "https://a.shop.test"],
  [{ "traefik.ingress.kubernetes.io/router.entrypoints": "admin" }, {}, {}, "http://a.shop.test?"],
  [{ [`${NGINX}backend-protocol`]: "GRPC" }, { tls: [{}] }, {}, "grpcs://a.shop.test:443"],
  [{ [`${NGINX}rewrite-target`]: "/$2" }, {}, { path: "/a(/|$)(.*)" }, "http://a.shop.test/a"],
  [{ [`${NGINX}canary`]: "true" }, {}, {}, ""],
])("an Ingress with %o, %o and the path %o has the address %s", (annotations, spec, path, expected) => {
  const paths = [{ path: "/", backend: { service: { name: "shop", port: { name: "web" } } }, ...path }];
  const rules = [{ host: "a.shop.test", http: { paths } }];
  const ingress = { metadata: { ...metadata, annotations }, spec: { rules, ...spec }, status: BALANCED };
  expect(markedUrlsOf({ ingresses: [ingress] })).toBe(expected);
});

test.each<[Record<string, string>, object, string]>([
  [{}, {}, "http://lb.test:443"],
  [{}, { type: "ClusterIP" }, ""],
  [{}, { ports: [{ port: 3000 }] }, "tcp://lb.test:3000?"],
  [{ [`${AWS}ssl-cert`]: "arn" }, {}, "https://lb.test?"],
  [{ [`${AWS}ssl-cert`]: "arn", [`${AWS}ssl-ports`]: "8443, other" }, {}, "http://lb.test:443"],
  [{ [`${AWS}ssl-cert`]: "arn", "external-dns.alpha.kubernetes.io/hostname": "shop.test." }, {}, "https://shop.test"],
  [{ [`${AWS}ssl-cert`]: "arn", [`${PREFIX}scheme`]: "tcp" }, {}, "tcp://lb.test:443"],
  [{ [`${AWS}scheme`]: "internal" }, {}, "http://lb.test:443?"],
  [{}, { type: "ExternalName", externalName: "bank.test.", ports: [] }, "https://bank.test?"],
  [{}, { type: "ExternalName", externalName: "a.team.svc.cluster.local" }, ""],
])("a Service with %o and %o has the address %s", (annotations, spec, expected) => {
  const ports = [{ name: "http", port: 443 }];
  expect(markedUrlsOf({}, { metadata: { ...metadata, annotations }, spec: { ports, ...spec }, status: BALANCED })).toBe(
    expected,
  );
});

const SHOP = { name: "shop", port: 80 };
const PLAIN = { name: "plain", protocol: "HTTP", port: 80, allowedRoutes: { namespaces: { from: "All" } } };

test.each<[string, object, object, string]>([
  ["a former parent", {}, {}, "http://new.test"],
  ["a backend of weight 0", { backendRefs: [{ ...SHOP, weight: 0 }] }, {}, ""],
  ["a second backend", { backendRefs: [SHOP, { name: "other" }] }, {}, "http://new.test?"],
  ["a condition on headers", { matches: [{ headers: [{ name: "canary" }] }] }, {}, ""],
  ["nested paths", { matches: [{ path: { value: "/a/b" } }, { path: { value: "/a" } }] }, {}, "http://new.test/a"],
  [
    "a listener for another namespace",
    {},
    { listeners: [PLAIN, { name: "own", protocol: "HTTPS", port: 443 }] },
    "http://new.test",
  ],
  [
    "Traefik's own port",
    {},
    { gatewayClassName: "traefik", listeners: [{ ...PLAIN, port: 8000 }] },
    "http://new.test?",
  ],
])("a route with %s has the right address", (_, rule, spec, expected) => {
  const gatewayAt = (name: string): [string, Gateway] => [
    `infra/${name}`,
    {
      metadata: { ...metadata, namespace: "infra" },
      spec: { listeners: [PLAIN], ...spec },
      status: { addresses: [{ value: `${name}.test` }] },
    },
  ];
  const parents = ["old", "new"].map((name) => ({
    parentRef: { name, namespace: "infra" },
    conditions: [{ type: "Accepted", status: "True" }],
  }));
  const parentRefs = [{ kind: "Gateway", name: "new", namespace: "infra" }];
  const route = { metadata, spec: { parentRefs, rules: [{ backendRefs: [SHOP], ...rule }] }, status: { parents } };
  expect(markedUrlsOf({ gateways: new Map(["old", "new"].map(gatewayAt)), httpRoutes: [route] })).toBe(expected);
});

test("only a Service that names something outside Kubernetes needs no pods", () => {
  const needsNone = (spec: object, written = {}): boolean =>
    isExternal({ metadata, spec }, [], settingsOf(service(written)) as Settings);
  const endpoint = { endpoint: "https://a.test" };
  expect([needsNone({ type: "ExternalName" }), needsNone({}, endpoint)]).toEqual([true, true]);
  expect([needsNone({ selector: { app: "a" } }, endpoint), needsNone({})]).toEqual([false, false]);
});

test("pods are collected from all slices with IP addresses, at the target port or the health port", () => {
  const ports = [
    { name: "metrics", port: 9090 },
    { name: "web", port: 3000 },
  ];
  const slice = (addressType: EndpointSlice["addressType"], address: string): EndpointSlice => ({
    metadata,
    addressType,
    ports,
    endpoints: [{ addresses: [address] }],
  });
  const slices = [
    slice("IPv4", "10.0.0.1"),
    slice("IPv4", "10.0.0.1"),
    slice("IPv6", "fd00::1"),
    slice("FQDN", "a.test"),
  ];
  const readyWith = (written: Record<string, string>) => podsOf(slices, settingsOf(service(written)) as Settings).ready;
  expect(readyWith({})).toEqual(["tcp://10.0.0.1:3000", "tcp://[fd00::1]:3000"]);
  expect(readyWith({ health: "grpc/shop.Cart", "health-port": "81" })).toContain("grpc://10.0.0.1:81/shop.Cart");
});
