/** Follows the manual on three hosts, and then breaks the federation that it has built. */
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { isPrinted } from "../docs/printed.ts";
import { shellSteps } from "../docs/shell-steps.ts";
import { CAN_CREATE_HOSTS, Hosts } from "./hosts.ts";

const HUBS = ["hub-1", "hub-2", "hub-3"];
/** Each page continues with the machines that the previous one has left. */
const PAGES = ["OWN-MACHINES", "UPDATES", "BACKUPS"];
const STEPS = PAGES.flatMap((page) => shellSteps(`docs/operation/${page}.md`));
const START = STEPS.find(({ text }) => text.includes("export $(cat node.env)"))?.text ?? "false";
const UPDATE = STEPS.find(({ text }) => text.includes("mpreg shutdown $NAME"))?.text ?? "false";

/** Writes new keys to one hub, and records those that were acknowledged. */
const WRITER = `for ((i = 0; ; i++)); do
  curl -m 3 -X PUT "https://$1.internal:8080/api/state/w/$2-$i" -H 'content-type: application/json' -d "\\"w/$2-$i\\"" > /dev/null &&
    echo "w/$2-$i" >> acknowledged
  sleep 0.2
done`;

let hosts: Hosts;
let writers = 0;

async function startWriter(host: string): Promise<void> {
  await hosts.install(host, "writer", WRITER);
  await hosts.run(host, `echo "header = \\"authorization: Bearer $(mpreg token --config node.yaml)\\"" >> .curlrc`);
  await hosts.run(host, `touch acknowledged; writer ${host} ${writers++} > /dev/null 2>&1 &`);
}

async function acknowledged(host: string): Promise<string[]> {
  return (await hosts.read(host, "acknowledged")).split("\n").slice(0, -1);
}

async function expectWritesAt(...names: string[]): Promise<void> {
  for (const host of names) {
    const before = (await acknowledged(host)).length;
    await hosts.rerun(host, "wc -l < acknowledged", (count) => Number(count) >= before + 3);
  }
}

async function expectNoWriteMissing(): Promise<void> {
  const keys = (await Promise.all(HUBS.map(acknowledged))).flat();
  for (const host of HUBS) {
    // A stale read is answered from the hub's own copy.
    const urls = keys.map((key) => `'https://${host}.internal:8080/api/state/${key}?consistency=stale'`);
    await hosts.rerun(host, `curl ${urls.join(" ")}`, (all) => keys.every((key) => all.includes(`"value":"${key}"`)));
  }
}

function expectLeaderFailed(): Promise<void> {
  return hosts.rerun("hub-2", "mpreg status || true", (status) => /hub-1 +global +us-east +failed/.test(status));
}

async function expectThreeVoters(): Promise<void> {
  for (const host of HUBS)
    await hosts.rerun(host, `curl https://${host}.internal:8080/health`, (health) =>
      /global: \w+, leader hub-1, term \d+, 3 votes \(2 needed\)/.test(health),
    );
}

describe.runIf(CAN_CREATE_HOSTS)("three hosts with TLS", () => {
  beforeAll(async () => {
    hosts = await Hosts.create(HUBS);
  });
  afterAll(() => hosts?.remove());

  test("the commands of the manual do what it says", async () => {
    for (const { hosts: names, text, printed } of STEPS) {
      for (const host of names) {
        if (printed === null) await hosts.run(host, text);
        else await hosts.rerun(host, text, (output) => isPrinted(printed, output));
      }
    }
    await expectThreeVoters();
  });

  test("the update of a region's only hub stops before its keys become unavailable, and goes on with --yes", async () => {
    const key = "regional --scope region:ap-southeast";
    await hosts.rerun("hub-3", `mpreg state put ${key} 4711`, "regional");
    const pid = await hosts.read("hub-3", "node.pid");
    expect((await hosts.type("hub-3", UPDATE)).failures).toBeGreaterThan(0);
    expect(await hosts.run("hub-3", "kill -0 $(cat node.pid) && cat node.pid")).toBe(pid);

    await hosts.run("hub-3", UPDATE.replace("shutdown $NAME", "shutdown $NAME --yes"));
    expect(await hosts.read("hub-3", "node.pid")).not.toBe(pid);
    await hosts.rerun("hub-3", `mpreg state get ${key}`, "4711");
    await hosts.rerun("hub-1", "mpreg status", (status) => /hub-3 +regional +ap-southeast +alive/.test(status));
    await expectThreeVoters();
  });

  test("no port answers another host in plain HTTP, and the state directory has no private key", async () => {
    const plain = await hosts.type(
      "hub-2",
      "curl -m 5 http://hub-1:8080/health\ncurl -m 5 http://hub-1:9090/ --no-fail-with-body",
    );
    expect(plain.failures).toBe(2);
    expect(await hosts.run("hub-1", 'grep -rlF "$(sed -n 2p hub-1.key)" .mpreg hub-1.key')).toBe("hub-1.key\n");
  });

  test("in a partition only the majority writes, and afterwards every hub has every acknowledged write", async () => {
    for (const host of HUBS) await startWriter(host);
    await expectWritesAt(...HUBS);
    hosts.disconnect("hub-1");
    await expectWritesAt("hub-2", "hub-3");
    await hosts.rerun("hub-1", "! mpreg state put minority 1", "no_quorum");
    await expectLeaderFailed();
    hosts.connect("hub-1");
    await expectWritesAt(...HUBS);
    await expectNoWriteMissing();
  });

  test("the leader's host is lost and returns, and no acknowledged write is missing", async () => {
    await expectThreeVoters();
    hosts.disconnect("hub-1");
    await hosts.powerOff("hub-1");
    await expectWritesAt("hub-2", "hub-3");
    await expectLeaderFailed();
    hosts.connect("hub-1");
    await hosts.run("hub-1", START);
    await startWriter("hub-1");
    await expectWritesAt(...HUBS);
    await expectNoWriteMissing();
  });

  test("a hub does not link to hubs whose authority is not in its ca_file, until the file is corrected", async () => {
    await hosts.run(
      "hub-3",
      `openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=other -keyout other.key -out other.pem
       sed s/ca.pem/other.pem/ node.yaml > other.yaml
       mpreg start-node --config other.yaml --node-id local-sg --hub-tier local --parent-hub hub-3 --log-level debug \\
         --listen-port 8180 --advertise-url https://unreachable.internal:8180 --metrics-enabled false > other.log 2>&1 &`,
    );
    await hosts.rerun("hub-3", "grep discovery other.log", "Add its authority to security.ca_file");
    // It knows its parent from the state directory, so this is the runtime's own verification.
    await hosts.rerun("hub-3", "grep dial_failed other.log", "hub-3");
    await hosts.rerun("hub-3", "cat other.log", "the certificate is not valid for unreachable.internal");
    const health = "curl https://hub-3.internal:8180/health";
    await hosts.rerun("hub-3", health, "no link to anyone");
    await hosts.run("hub-3", "cat ca.pem >> other.pem");
    await hosts.rerun("hub-3", health, "ap-southeast: 2 alive");
  });
});
