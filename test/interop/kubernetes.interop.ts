/** The agent against a real API server, with the account, permissions and arguments of infra/kubernetes/agent.yaml. */
import { readFileSync } from "node:fs";
import { createServer } from "node:http";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from "vitest";
import { ROOT } from "../../infra/base/layout.ts";
import { startFederation, type TestFederation } from "../../infra/local/testing/index.ts";
import { documented } from "./documented.ts";
import { type KubernetesCluster, startKubernetes } from "./kubernetes-cluster.ts";
import { describeInPrivateNetwork } from "./private-network.ts";
import { type Running, Sandbox } from "./programs.ts";

const TOPOLOGY = `
federation: { name: kubernetes, profile: responsive }
limits: { max_clusters: 1100 }
registry: { flap_window: 0 }
regions:
  - { id: eu-west, coordinates: { latitude: 53.35, longitude: -6.26 } }
hubs:
  - { id: global, region: eu-west, hub_tier: global }
  - { id: eu, region: eu-west, hub_tier: regional, parent_hub: global }
`;
const SERVICES = "/api/v1/namespaces/default/services";
const SLICES = "/apis/discovery.k8s.io/v1/namespaces/default/endpointslices";
const GATEWAY_GROUP = "gateway.networking.k8s.io";
const OLD_POD = "10.244.1.1";
const NEW_POD = "10.244.1.2";
const BALANCER = "10.244.9.9";
const CLUSTER_IP = "10.96.0.80";
const EVENTUALLY = { timeout: 120_000, interval: 200 };
const CONDITIONS = {
  ready: { ready: true },
  starting: { ready: false },
  terminating: { ready: false, terminating: true },
};
type Pods = Readonly<Record<string, keyof typeof CONDITIONS>>;

describeInPrivateNetwork(["kube-apiserver", "etcd", "kubectl", "unshare"], "Kubernetes", () => {
  const sandbox = new Sandbox();
  const failing = new Set<string>();
  const checked = new Set<string>();
  const pods = [OLD_POD, NEW_POD].map((address) => ({
    address,
    server: createServer(({ url }, response) => {
      checked.add(address);
      response.writeHead(url === "/health" && !failing.has(address) ? 200 : 500).end();
    }),
  }));
  let federation: TestFederation;
  let kubernetes: KubernetesCluster;
  let agent: Running;

  beforeAll(async () => {
    for (const { server, address } of pods) server.listen(3000, address);
    federation = await startFederation({ topology: sandbox.write("federation.yaml", TOPOLOGY) });
    kubernetes = await startKubernetes(sandbox);
    // A violation of the namespace's security standard would be a warning.
    await kubernetes.kubectl("apply", "--warnings-as-errors", "-f", join(ROOT, "infra/kubernetes/agent.yaml"));
    const account = "run/secrets/kubernetes.io/serviceaccount";
    sandbox.write(`${account}/token`, await kubernetes.kubectl("-n", "mpreg", "create", "token", "mpreg-agent"));
    sandbox.write(`${account}/ca.crt`, readFileSync(join(sandbox.folder, "authority.crt")));
    sandbox.write("run/secrets/mpreg/token", federation.tokens.operator);
    await startAgent();
  });

  afterAll(async () => {
    for (const { server } of pods) server.close().closeAllConnections();
    kubernetes?.close();
    await federation?.stop();
  });

  /** Does what the kubelet would: expands the arguments, mounts the secrets for this process only, and waits for readiness. */
  async function startAgent(): Promise<void> {
    const values: Record<string, string> = { NAME: "test", PLACE: "eu-west-1", EDGES: federation.url };
    const written = await kubernetes.kubectl(
      "-n",
      "mpreg",
      "get",
      "deployment/mpreg-agent",
      "-o=jsonpath={..containers[0].args}",
    );
    const args = JSON.parse(written.replace(/\$\((\w+)\)/g, (_, name) => values[name] ?? "")) as string[];
    const program = [process.execPath, join(ROOT, "infra/cli/agent-main.ts"), ...args];
    agent = sandbox.start(
      "unshare",
      ["--mount", "sh", "-c", 'mount -n --bind run /var/run && exec "$@"', "sh", ...program],
      {
        KUBERNETES_SERVICE_HOST: "127.0.0.1",
        KUBERNETES_SERVICE_PORT: `${kubernetes.port}`,
      },
    );
    await vi.waitFor(
      async () => expect((await fetch("http://10.244.0.1:9465")).status, agent.output()).toBe(200),
      EVENTUALLY,
    );
  }

  async function api<T>(path: string, method = "GET"): Promise<T> {
    const response = await fetch(`${federation.url}/api/${path}`, {
      method,
      headers: { authorization: `Bearer ${federation.token}` },
    });
    return JSON.parse((await response.text()) || "null") as T;
  }

  const cluster = (name: string): Promise<object> => api(`clusters/k8s:test:default:${name}`);
  const becomes = async (name: string, expected: object) =>
    await expect.poll(() => cluster(name), EVENTUALLY).toMatchObject(expected);
  const disappears = (name: string) => becomes(name, { code: "cluster_unknown" });
  const logs = async (text: string) => await expect.poll(() => agent.output(), EVENTUALLY).toContain(text);

  const prefixed = (settings: object): object =>
    Object.fromEntries(Object.entries(settings).map(([key, value]) => [`mpreg.dev/${key}`, value]));
  const annotate = (name: string, settings: object) =>
    kubernetes.send("PATCH", `${SERVICES}/${name}`, { metadata: { annotations: prefixed(settings) } });
  const endpointsOf = (all: Pods) =>
    Object.entries(all).map(([address, state]) => ({ addresses: [address], conditions: CONDITIONS[state] }));
  const setPods = (name: string, all: Pods) =>
    kubernetes.send("PATCH", `${SLICES}/${name}`, { endpoints: endpointsOf(all) });
  const createSlice = (name: string, all: Pods) =>
    kubernetes.send("POST", SLICES, {
      metadata: { name, labels: { "kubernetes.io/service-name": name } },
      addressType: "IPv4",
      ports: [{ name: "http", port: 3000 }],
      endpoints: endpointsOf(all),
    });

  async function createService(name: string, settings: object = {}): Promise<void> {
    const annotations = prefixed({ service: name, endpoint: `http://${BALANCER}`, ...settings });
    await kubernetes.send("POST", SERVICES, {
      metadata: { name, annotations },
      spec: { clusterIP: "None", ports: [{ name: "http", port: 80 }] },
    });
    await createSlice(name, { [OLD_POD]: "ready" });
  }

  test("the documented Service is registered once it has a load balancer and a ready pod", async () => {
    await kubernetes.kubectl("apply", "-f", sandbox.write("service.yaml", documented("kubernetes.md", "yaml")));
    await createSlice("checkout", { [OLD_POD]: "starting" });
    await logs("default/checkout: no public address yet");
    await kubernetes.send("PATCH", `${SERVICES}/checkout/status`, {
      status: { loadBalancer: { ingress: [{ ip: BALANCER }] } },
    });
    await logs("checkout is not registered yet: no pod is ready");
    expect(await cluster("checkout")).toMatchObject({ code: "cluster_unknown" });
    await setPods("checkout", { [OLD_POD]: "ready" });
    await expect
      .poll(() => api("route?service=checkout&version=2.1"), EVENTUALLY)
      .toMatchObject({ chosen: { url: `http://${BALANCER}` } });
  });

  test("a changed annotation is registered, and a mistake keeps the last valid settings", async () => {
    await annotate("checkout", { version: "2.2.0", tags: "gpu, urlprefix-/shop" });
    await becomes("checkout", { services: [{ version: "2.2.0", tags: ["gpu", "urlprefix-/shop"] }] });
    await annotate("checkout", { weight: "heavy" });
    await logs("mpreg.dev/weight: expected a whole number");
    await annotate("checkout", { weight: "5" });
    await becomes("checkout", { state: "passing", services: [{ weight: 5 }] });
    expect(agent.output()).not.toContain("checkout is removed");
  });

  test("a rolling update moves the check to the new pod and keeps the cluster in traffic", async () => {
    await setPods("checkout", { [OLD_POD]: "ready", [NEW_POD]: "starting" });
    await setPods("checkout", { [OLD_POD]: "terminating", [NEW_POD]: "ready" });
    await expect.poll(() => checked, EVENTUALLY).toContain(NEW_POD);
    expect(agent.output()).not.toContain("checkout is draining");
  });

  test("a ready pod that fails its check makes the cluster critical, until another pod passes", async () => {
    failing.add(NEW_POD);
    await becomes("checkout", { state: "critical" });
    await logs(`HTTP 500 from http://${NEW_POD}:3000/health`);
    await setPods("checkout", { [OLD_POD]: "ready", [NEW_POD]: "ready" });
    await becomes("checkout", { state: "passing" });
    failing.clear();
  });

  test("a rollout that replaces all pods drains the cluster until a new pod is ready", async () => {
    await setPods("checkout", { [OLD_POD]: "terminating" });
    await becomes("checkout", { state: "draining" });
    await setPods("checkout", { [NEW_POD]: "starting" });
    await logs("checkout is draining: no pod is ready");
    await setPods("checkout", { [NEW_POD]: "ready" });
    await becomes("checkout", { state: "passing" });
  });

  test("a Service that is scaled to zero gets no routes, and a deleted one is removed", async () => {
    await setPods("checkout", {});
    await expect.poll(() => api("route?service=checkout"), EVENTUALLY).toMatchObject({ code: "no_eligible_cluster" });
    await kubernetes.send("DELETE", `${SERVICES}/checkout`);
    await disappears("checkout");
  });

  test("a cluster that the catalog has lost is registered again, and leaves with its annotation", async () => {
    await createService("lost", { ttl: "6" });
    await logs("lost is serving");
    await api("clusters/k8s:test:default:lost", "DELETE");
    await becomes("lost", { state: "passing" });
    await annotate("lost", { service: null });
    await disappears("lost");
  });

  test("an Ingress gives the public address", async () => {
    await createService("web", { endpoint: "" });
    await kubernetes.kubectl("create", "ingress", "web", "--rule=shop.example.com/web*=web:http,tls=shop");
    await becomes("web", { endpoints: [{ url: "https://shop.example.com/web" }] });
  });

  test("a Service without a public address gets requests through a tunnel, until the annotation is gone", async () => {
    // This server stands for kube-proxy, which would pass the cluster IP's requests to a pod.
    await sandbox.run("ip", ["address", "add", `${CLUSTER_IP}/32`, "dev", "lo"]);
    const slow: (() => void)[] = [];
    const server = createServer(({ url }, response) => {
      const answer = (): void => void response.end(`inside ${url}`);
      if (url === "/slow") slow.push(answer);
      else answer();
    }).listen(80, CLUSTER_IP);
    onTestFinished(() => server.close().closeAllConnections());
    const sites = sandbox.write("sites.yaml", "services: [{ name: wiki, public: true }]");
    await sandbox.run("mpreg", ["apply", sites, "--url", federation.url, "--token", federation.token]);
    await kubernetes.send("POST", SERVICES, {
      metadata: { name: "wiki", annotations: prefixed({ service: "wiki", tunnel: "true" }) },
      spec: { clusterIP: CLUSTER_IP, selector: { app: "wiki" }, ports: [{ name: "http", port: 80 }] },
    });
    await createSlice("wiki", { [OLD_POD]: "ready" });
    const page = async (path = "start"): Promise<string> =>
      (await fetch(`${federation.url}/proxy/wiki/${path}`)).text();
    await expect.poll(() => page(), EVENTUALLY).toBe("inside /start");
    expect(JSON.stringify(await cluster("wiki"))).not.toContain(CLUSTER_IP);

    const token = await kubernetes.kubectl("-n", "mpreg", "create", "token", "mpreg-agent");
    const access = [
      "--url",
      federation.url,
      "--token",
      federation.token,
      "--kubeconfig",
      kubernetes.kubeconfig({ token }),
    ];
    const replica = sandbox.start("mpreg", ["agent", "--kubernetes", "test", "--place", "eu-west-1", ...access]);
    await expect.poll(() => replica.output(), EVENTUALLY).toContain("wiki is serving");
    const pages = Array.from({ length: 16 }, () => page("slow"));
    await expect.poll(() => slow.length, EVENTUALLY).toBe(pages.length);
    const stopping = replica.stop("SIGTERM");
    await sleep(500);
    for (const answer of slow) answer();
    expect(new Set(await Promise.all(pages)), "a replica that stops finishes its requests").toEqual(
      new Set(["inside /slow"]),
    );
    expect(await stopping).toMatchObject({ code: 0 });

    await annotate("wiki", { endpoint: `http://${OLD_POD}:3000` });
    await logs("mpreg.dev/tunnel leads to the Service itself");
    expect(await page()).toBe("inside /start");
    await annotate("wiki", { endpoint: null, tunnel: null });
    await disappears("wiki");
  });

  test("an interrupted watch resumes with the changes that it has missed", async () => {
    await kubernetes.interrupt(async () => {
      await createService("missed");
      await logs("cannot watch services");
      expect(await cluster("web")).toMatchObject({ state: "passing" });
    });
    await becomes("missed", { state: "passing" });
  });

  test("after its resource version has expired, the agent lists again and notices a deletion", async () => {
    await kubernetes.interrupt(async () => {
      await kubernetes.send("DELETE", `${SERVICES}/missed`);
      await createService("later");
      await kubernetes.compact();
    });
    await logs("the watch of services has expired");
    await disappears("missed");
    await becomes("later", { state: "passing" });
  });

  test("a restarted agent removes what was deleted meanwhile, and ends its earlier drain", async () => {
    await annotate("web", { drain: "true" });
    await becomes("web", { state: "draining" });
    expect((await agent.stop("SIGTERM")).code).toBe(0);
    expect(await cluster("later")).toHaveProperty("cluster_id");
    await kubernetes.send("DELETE", `${SERVICES}/later`);
    await annotate("web", { drain: null });
    await startAgent();
    await disappears("later");
    await becomes("web", { state: "passing" });
  });

  test("a kubeconfig works with a client certificate and with a plugin, and refused credentials are reported", async () => {
    const start = (user: object, ...more: string[]): Running =>
      sandbox.start("mpreg", ["agent", "--kubernetes", "--url", federation.url, "--token", federation.token, ...more], {
        KUBECONFIG: kubernetes.kubeconfig(user),
      });
    const refused = await start({ "client-certificate": "certified-user.crt", "client-key": "certified-user.key" })
      .ended;
    expect(refused).toMatchObject({ code: 1, stderr: expect.stringContaining('User "certified-user" cannot list') });
    const token = await kubernetes.kubectl("-n", "mpreg", "create", "token", "mpreg-agent");
    const exec = {
      apiVersion: "client.authentication.k8s.io/v1",
      command: "echo",
      args: [JSON.stringify({ status: { token } })],
    };
    const other = start({}, "--kubeconfig", kubernetes.kubeconfig({ exec }));
    await expect.poll(() => other.output(), EVENTUALLY).toMatch(/k8s:[\da-f]{8}:default:web is serving/);
    await other.stop();
  });

  test("a Gateway gives the public address", async () => {
    await agent.stop();
    const parentRef = { name: "public" };
    const objects = {
      Gateway: { spec: { listeners: [{ name: "tls", protocol: "HTTPS", port: 443, hostname: "*.example.com" }] } },
      HTTPRoute: {
        spec: {
          parentRefs: [parentRef],
          hostnames: ["api.example.com"],
          rules: [{ backendRefs: [{ name: "api", port: 80 }] }],
        },
        status: { parents: [{ parentRef, conditions: [{ type: "Accepted", status: "True" }] }] },
      },
    };
    for (const [kind, fields] of Object.entries(objects)) {
      const plural = `${kind.toLowerCase()}s`;
      const schema = { openAPIV3Schema: { type: "object", "x-kubernetes-preserve-unknown-fields": true } };
      await kubernetes.send("POST", "/apis/apiextensions.k8s.io/v1/customresourcedefinitions", {
        metadata: { name: `${plural}.${GATEWAY_GROUP}`, annotations: { "api-approved.kubernetes.io": "unapproved" } },
        spec: {
          group: GATEWAY_GROUP,
          scope: "Namespaced",
          names: { kind, plural },
          versions: [{ name: "v1", served: true, storage: true, schema }],
        },
      });
      const object = { apiVersion: `${GATEWAY_GROUP}/v1`, kind, metadata: parentRef, ...fields };
      const path = `/apis/${GATEWAY_GROUP}/v1/namespaces/default/${plural}`;
      await vi.waitFor(() => kubernetes.send("GET", path), EVENTUALLY);
      await kubernetes.send("POST", path, object);
    }
    await createService("api", { endpoint: "" });
    await startAgent();
    await becomes("api", { endpoints: [{ url: "https://api.example.com" }] });
  });

  test("1,000 Services are listed in pages, registered and removed", { timeout: 400_000 }, async (context) => {
    const count = async (filter = ""): Promise<number> =>
      (await api<{ clusters: unknown[] }>(`clusters?tag=many&limit=1000${filter}`)).clusters.length;
    const slowly = { timeout: 180_000, interval: 1_000 };
    await agent.stop();
    await Promise.all(
      Array.from({ length: 1_000 }, (_, index) => createService(`many-${index}`, { tags: "many", ttl: "300" })),
    );
    const startedAt = performance.now();
    await startAgent();
    await expect.poll(() => count("&state=passing"), slowly).toBe(1_000);
    await context.annotate(`registered after ${Math.round(performance.now() - startedAt)} ms`);
    await setPods("many-777", {});
    await becomes("many-777", { state: "draining" });
    await Promise.all(
      Array.from({ length: 1_000 }, (_, index) => kubernetes.send("DELETE", `${SERVICES}/many-${index}`)),
    );
    await expect.poll(() => count(), slowly).toBe(0);
  });
});
