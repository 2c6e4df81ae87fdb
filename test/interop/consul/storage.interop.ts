/** Programs that keep their data in Consul's keys, with their ordinary settings. */
import { randomBytes } from "node:crypto";
import { beforeAll, expect, test } from "vitest";
import { until } from "../../planet/local-planet.ts";
import { describeWith, freePort, type Running } from "../programs.ts";
import { type Agent, Stage, WITHIN_MS } from "./setup.ts";

const stage = new Stage();
let agent: Agent;

async function succeeds(program: string, line: string): Promise<string> {
  const { code, stdout, stderr } = await stage.run(program, line.split(" "));
  expect(code, `${line}\n${stderr}`).toBe(0);
  return stdout;
}

beforeAll(async () => {
  agent = await stage.agent("node-1", "us-east");
  // Its sessions end while the other tests run.
  const killed = await stage.agent("node-2", "us-east");
  for (const [key, { api }, more] of [
    ["living", agent, {}],
    ["killed", killed, {}],
    ["unchecked", killed, { Checks: [] }],
  ] as const) {
    const { ID } = (await api.send("PUT session/create", { TTL: "1h", ...more })).body;
    expect((await api.send(`PUT kv/locks/${key}?acquire=${ID}`)).body).toBe(true);
  }
  await killed.stop();
});

describeWith(["tofu"], "OpenTofu", () => {
  test("saves a state that needs several values, and reads it back", async () => {
    stage.write("blob", randomBytes(600_000).toHex());
    stage.write(
      "main.tf",
      `terraform {
        backend "consul" {
          address = "127.0.0.1:${agent.port}"
          path    = "tofu/state"
        }
      }
      resource "terraform_data" "large" { triggers_replace = file("blob") }`,
    );
    for (const line of ["init", "apply -auto-approve", "plan -detailed-exitcode"]) await succeeds("tofu", line);
    const { body } = await agent.api.send("GET kv/tofu/state/?keys");
    expect(body.filter((key: string) => key.includes("tfstate."))).toHaveLength(3);
  });
});

describeWith(["vault"], "Vault", () => {
  interface Server extends Running {
    // biome-ignore lint/suspicious/noExplicitAny: the test asserts the shape
    send(method: string, path: string, body?: object): Promise<any>;
  }
  let token = "";

  async function startServer(name: string): Promise<Server> {
    const port = await freePort();
    const clusterPort = await freePort();
    const config = {
      storage: { consul: { address: `127.0.0.1:${agent.port}` } },
      listener: {
        tcp: { address: `127.0.0.1:${port}`, cluster_address: `127.0.0.1:${clusterPort}`, tls_disable: true },
      },
      api_addr: `http://127.0.0.1:${port}`,
      cluster_addr: `https://127.0.0.1:${clusterPort}`,
      disable_mlock: true,
    };
    const running = stage.start("vault", ["server", "-config", stage.write(`${name}.json`, JSON.stringify(config))]);
    const send: Server["send"] = async (method, path, body) => {
      const init = { method, headers: { "x-vault-token": token }, body: JSON.stringify(body) ?? null };
      const text = await (await fetch(`http://127.0.0.1:${port}/v1/${path}`, init)).text();
      return text === "" ? null : JSON.parse(text);
    };
    await until(name, WITHIN_MS, () => send("GET", "sys/seal-status"));
    return { ...running, send };
  }

  async function becomesActive({ send }: Server): Promise<void> {
    await until("an active server", WITHIN_MS, async () => (await send("GET", "sys/health")).standby === false);
  }

  test("stores a large secret, registers its servers, and fails over", async () => {
    const [first, second] = await Promise.all([startServer("first"), startServer("second")]);
    const { keys, root_token } = await first.send("PUT", "sys/init", { secret_shares: 1, secret_threshold: 1 });
    token = root_token;
    await first.send("PUT", "sys/unseal", { key: keys[0] });
    await becomesActive(first);
    await second.send("PUT", "sys/unseal", { key: keys[0] });
    const secret = { value: randomBytes(200_000).toHex() };
    expect(await first.send("POST", "sys/mounts/secret", { type: "kv" })).toBeNull();
    expect(await first.send("PUT", "secret/large", secret)).toBeNull();
    const isListed = async (tag: string): Promise<boolean> =>
      (await agent.api.passing("vault", `&tag=${tag}`)).length === 1;
    await until("both registrations", WITHIN_MS, async () => (await isListed("active")) && isListed("standby"));
    await first.stop("SIGTERM");
    await becomesActive(second);
    expect((await second.send("GET", "secret/large")).data).toEqual(secret);
  });
});

describeWith(["crypt-xordataexchange"], "crypt", () => {
  test("stores and reads a file", async () => {
    const flags = `-backend consul -endpoint 127.0.0.1:${agent.port} -plaintext`;
    await succeeds(
      "crypt-xordataexchange",
      `set ${flags} /app/settings ${stage.write("settings.json", '{"rate": 5}')}`,
    );
    expect(await succeeds("crypt-xordataexchange", `get ${flags} /app/settings`)).toBe('{"rate": 5}\n');
  });
});

test("a killed agent's session ends long before its TTL, unless it has no check", async () => {
  const held = async (): Promise<string[]> => {
    const entries: { Key: string; Session?: string }[] = (await agent.api.send("GET kv/locks/?recurse")).body;
    return entries.filter(({ Session }) => Session).map(({ Key }) => Key);
  };
  await until("the release", WITHIN_MS, async () => !(await held()).includes("locks/killed"));
  expect(await held()).toEqual(["locks/living", "locks/unchecked"]);
});

test("without a quorum, an agent and an edge answer 500, which Go's client retries", async () => {
  await stage.federation.killRegion("us-east");
  const answers = await Promise.all([agent.api.send("PUT kv/a"), stage.edge("ca-central").send("GET kv/a")]);
  expect(answers.map(({ status }) => status)).toEqual([500, 500]);
});
