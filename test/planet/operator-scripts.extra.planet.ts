/**
 * The files, variables, flags, URLs and loops that operators bring from MPREG's original deployment guide. Each hub has a host of its
 * own name and the guide's ports. The guide leaves three things to the site, and `joinSite` provides them: addresses, a shared key and a token for curl.
 */
import { writeFile } from "node:fs/promises";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { CAN_CREATE_HOSTS, Hosts } from "./hosts.ts";

const GLOBAL = "global-hub-001";
const REGIONAL = "regional-hub-us-east";
const LOCALS = ["local-hub-001", "local-hub-002", "local-hub-003"] as const;
/** Hosts for mistakes. They wait for their ten seconds while the other tests run. */
const ALONE = "alone";
const SURPLUS = "surplus";

const NODE_FILE = `node:
  id: "${GLOBAL}"
  region: "us-east"
  hub_tier: "global"
  coordinates: { latitude: 40.7128, longitude: -74.0060 }
network: { listen_port: 8080, gossip_port: 8081, membership_port: 8082, consensus_port: 8083 }
gossip: { interval: 1.0, fanout: 3, strategy: "hybrid" }
membership: { probe_interval: 2.0, probe_timeout: 5.0, suspicion_timeout: 30.0 }
consensus: { threshold: 0.6, proposal_timeout: 10.0 }
monitoring: { metrics_enabled: true, metrics_port: 9090, health_check_interval: 30.0 }
`;
const SECURITY = `security:
  tls_enabled: true
  cert_file: "/path/to/cert.pem"
  key_file: "/path/to/key.pem"
  ca_file: "/path/to/ca.pem"
  authentication: { method: "jwt", secret_key: "\${JWT_SECRET_KEY}", token_expiry: 3600 }
  authorization: { rbac_enabled: true, admin_roles: ["federation_admin"], operator_roles: ["federation_operator"] }
`;
const TUNING = `network: { tcp_nodelay: True, tcp_keepalive: True, connection_pooling: False, max_connections_per_node: 10, connection_timeout: 30.0 }
gossip: { interval: 0.5, fanout: 5, strategy: HYBRID, max_message_size: 65536, compression_enabled: True, batch_size: 10 }
limits: { max_graph_cache_size: 1000, max_gossip_messages: 10000, max_consensus_proposals: 100, cleanup_interval: 300.0 }
`;
const FEDERATION = `federation: { name: f }
regions: [{ id: us-east, coordinates: { latitude: 40, longitude: -74 } }]
hubs: [{ id: g, region: us-east, hub_tier: global }, { id: r, region: us-east, hub_tier: regional, parent_hub: g }]
`;
const KEY = "export JWT_SECRET_KEY=0123456789abcdef0123456789abcdef";
const AUTHORIZE_CURL = `sed -i /^header/d .curlrc; echo "header = \\"authorization: Bearer $(mpreg token --role admin)\\"" >> .curlrc`;
const AS_LOCAL = `--hub-tier local --parent-hub ${REGIONAL}`;

let hosts: Hosts;

async function joinSite(host: string): Promise<void> {
  const addresses = `MPREG_LISTEN_HOST=0.0.0.0 MPREG_ADVERTISE_URL=http://${host}:8080 MPREG_SEEDS=${GLOBAL}:8080,${REGIONAL}:8081`;
  await hosts.run(host, `${KEY} ${addresses} MPREG_NODE_ID=${host}\n${AUTHORIZE_CURL}`);
}

const start = (host: string, flags: string): Promise<string> =>
  hosts.run(host, `nohup mpreg start-node --config production.yaml ${flags} > node.log 2>&1 &`);
const stop = (host: string): Promise<string> => hosts.run(host, "kill $!; wait");
const healthOf = (host: string): string =>
  `curl --no-fail-with-body -w ' HTTP %{http_code}' http://${host}:8080/health`;

describe.runIf(CAN_CREATE_HOSTS)("the original deployment guide", () => {
  beforeAll(async () => {
    const names = [GLOBAL, REGIONAL, ...LOCALS, ALONE, SURPLUS];
    hosts = await Hosts.create(names);
    for (const host of names) await writeFile(hosts.path(host, "production.yaml"), NODE_FILE);
  });
  afterAll(() => hosts?.remove());

  test("the first file and the variables start a node, which survives a hangup under nohup", async () => {
    await hosts.run(
      ALONE,
      `export MPREG_NODE_ID="${GLOBAL}" MPREG_REGION="us-east" MPREG_LOG_LEVEL="INFO" MPREG_METRICS_ENABLED="true"
       mpreg validate-config --config production.yaml
       MPREG_CONFIG_PATH="$PWD/production.yaml" nohup mpreg start-node > node.log 2>&1 &`,
    );
    await hosts.rerun(ALONE, "cat node.log", '"event":"ready"');
    await hosts.run(ALONE, "kill -HUP $!");
    await hosts.rerun(ALONE, healthOf("localhost"), '{"status":"healthy"');
  });

  test.each(["mpreg token", "mpreg token --config production.yaml", "cd /; mpreg token --state-dir $OLDPWD/.mpreg"])(
    "`%s` finds the key that the node has created",
    async (command) => {
      const status = await hosts.run(
        ALONE,
        `curl http://localhost:8080/api/status -H "authorization: Bearer $(${command})"`,
      );
      expect(JSON.parse(status)).toMatchObject({ node_id: GLOBAL, draining: false });
    },
  );

  test("the metrics port has the guide's metrics, and the redirected output is the structured log", async () => {
    const metrics = await hosts.run(ALONE, "curl http://localhost:9090/metrics");
    for (const name of [
      "federation_nodes_total",
      "federation_nodes_healthy",
      "gossip_message_latency",
      "consensus_proposal_time",
      "membership_failures_total",
    ])
      expect(metrics).toContain(name);
    await stop(ALONE);
    const lines = (await hosts.read(ALONE, "node.log"))
      .trim()
      .split("\n")
      .map((line) => JSON.parse(line) as unknown);
    for (const event of ["hub_started", "ready", "hub_left", "stopped"])
      expect(lines).toContainEqual(
        expect.objectContaining({ event, level: "info", node_id: GLOBAL, region: "us-east", hub_tier: "global" }),
      );
  });

  test("the security section serves HTTPS on every port, and a terminal gets readable lines", async () => {
    await writeFile(hosts.path(ALONE, "secure.yaml"), NODE_FILE + SECURITY.replaceAll("/path/to", hosts.path(ALONE)));
    await hosts.run(
      ALONE,
      `${KEY}
       openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=localhost -addext subjectAltName=DNS:localhost -keyout key.pem -out cert.pem
       cp cert.pem ca.pem
       script -qfc 'mpreg start-node --config secure.yaml --node-id orphan --hub-tier regional --parent-hub ${GLOBAL}' terminal.log > /dev/null &`,
    );
    for (const port of [8080, 8081, 8082, 8083])
      await hosts.rerun(ALONE, `curl --cacert ca.pem https://localhost:${port}/health`);
    await hosts.rerun(ALONE, "cat terminal.log", "INFO  orphan hub_started incarnation=");
  });

  test("plan accepts the security and tuning keys, and names those without an effect", async () => {
    await writeFile(hosts.path(ALONE, "federation.yaml"), FEDERATION + SECURITY + TUNING);
    const plan = await hosts.run(ALONE, "mpreg plan federation.yaml");
    expect(plan).toContain("warning: security.cert_file, security.key_file, security.ca_file have no effect");
    expect(plan.match(/warning: network\.\w+/g)).toEqual(["warning: network.connection_pooling"]);
  });

  test("hubs of three tiers on five hosts form one federation", async () => {
    await Promise.all([GLOBAL, REGIONAL, ...LOCALS, SURPLUS].map(joinSite));
    await hosts.run(GLOBAL, 'export MPREG_HUB_TIER="global" MPREG_MAX_REGIONAL_HUBS=1');
    await start(GLOBAL, "--hub-tier global");
    await hosts.run(REGIONAL, 'export MPREG_HUB_TIER="regional" MPREG_MAX_CHILD_HUBS=21');
    await start(REGIONAL, `--hub-tier regional --parent-hub ${GLOBAL}`);
    for (const host of LOCALS) {
      await hosts.run(host, 'export MPREG_HUB_TIER="local" MPREG_MAX_CLUSTERS=101');
      await start(host, `${AS_LOCAL} --node-id ${host} --log-level INFO --metrics-enabled`);
    }
    for (const host of [GLOBAL, REGIONAL, ...LOCALS]) await hosts.rerun(host, healthOf(host), '{"status":"healthy"');
    await hosts.rerun(
      GLOBAL,
      "mpreg status",
      (status) => status.includes("5/5 hubs alive") && status.includes("0/101"),
    );
    expect(await hosts.run(REGIONAL, "curl http://localhost:8080/api/status")).toContain('"max_child_hubs":21');
  });

  test("a second global hub says how to join, and the first stays healthy", async () => {
    await start(SURPLUS, "--region eu-west --log-format TEXT");
    await hosts.rerun(SURPLUS, healthOf(SURPLUS), `${GLOBAL} is a global hub too`);
    await hosts.rerun(SURPLUS, "grep 'WARN  surplus discovery' node.log", `--hub-tier regional --parent-hub ${GLOBAL}`);
    await hosts.rerun(GLOBAL, healthOf(GLOBAL), '{"status":"healthy"');
    await stop(SURPLUS);
    await hosts.run(SURPLUS, "rm -r .mpreg");
    await start(SURPLUS, `--region eu-west --hub-tier regional --parent-hub ${GLOBAL}`);
  });

  test.each([
    ["curl http://localhost:8080/health", '"consensus_manager"'],
    ["curl http://localhost:8080/api/status", `"parent":"${REGIONAL}"`],
    ["curl http://localhost:8080/api/registry/status", GLOBAL],
    ["curl http://localhost:8080/api/gossip/stats", REGIONAL],
    ["curl -X POST http://localhost:8080/api/gossip/test-message", "message_id"],
    ["curl http://localhost:8080/api/consensus/status", '"leader"'],
    ["curl http://localhost:8080/api/consensus/proposals", '"proposals"'],
    ["curl http://localhost:8080/api/consensus/votes", "vote"],
    ["curl http://localhost:9090/metrics", "federation_nodes_total"],
    ['grep "discovery" node.log', `found the regional hub ${REGIONAL}`],
    [`mpreg network-test --target ${REGIONAL}:8081`, `http://${REGIONAL}:8081/`],
    [`mpreg network-test --target ws://${REGIONAL}:8082`, `http://${REGIONAL}:8082/`],
    [`! mpreg network-test --target ${REGIONAL}:8084`, "ECONNREFUSED"],
  ])("`%s` prints %s", (command, expected) => hosts.rerun(LOCALS[0], command, expected));

  test("the rolling update loop brings every node back into service", async () => {
    for (const node of LOCALS) {
      // In place of the guide's fixed wait.
      await hosts.rerun(GLOBAL, `curl -X POST "http://${node}:8080/admin/drain"`, '"handed_over":true');
      await hosts.run(GLOBAL, `curl -X POST "http://${node}:8080/admin/shutdown"`);
      await stop(node);
      await start(node, AS_LOCAL);
      await hosts.run(GLOBAL, `timeout 60 bash -c "until curl -q -f http://${node}:8080/health; do sleep 0.2; done"`);
    }
    await hosts.rerun(
      REGIONAL,
      "mpreg status || true",
      (status) => status.match(/local +us-east +alive/g)?.length === 3,
    );
  });

  test("a drain without a shutdown survives a restart", async () => {
    const [node] = LOCALS;
    await hosts.run(node, "curl -X POST http://localhost:8080/admin/drain");
    await stop(node);
    await start(node, AS_LOCAL);
    await hosts.rerun(node, healthOf(node), (health) => /"draining":true.* HTTP 503/.test(health));
  });

  test("a hub beyond a capacity limit says so in its log, in /health and in status", async () => {
    const reason = `${GLOBAL} refused this hub because its limits.max_regional_hubs of 1 is reached`;
    await hosts.rerun(SURPLUS, "cat node.log", reason);
    await hosts.rerun(SURPLUS, healthOf(SURPLUS), (health) => health.includes(reason) && health.endsWith("HTTP 503"));
    await hosts.rerun(SURPLUS, "if mpreg status; then false; fi", reason);
  });

  test("a node without its parent's address says what to add", async () => {
    await hosts.rerun(
      ALONE,
      "cat terminal.log",
      `no link to the parent hub ${GLOBAL}. Its address is not known. Add it as HOST:PORT to network.seeds`,
    );
    await hosts.rerun(ALONE, "cat terminal.log", "Set network.listen_host");
  });
});
