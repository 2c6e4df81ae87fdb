/** Nomad registers a job's service at the agent, and takes its health from there. */
import { chmodSync, copyFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { until } from "../../planet/local-planet.ts";
import { describeWith, freePort } from "../programs.ts";
import { findProgram } from "../workspace.ts";
import { Stage, WITHIN_MS } from "./setup.ts";

/** Without these lists, Nomad looks for Docker and for the metadata servers of clouds. */
const ONLY_THIS_MACHINE = {
  "driver.allowlist": "raw_exec",
  "fingerprint.allowlist": "arch,consul,cpu,host,memory,network,nomad,signal,storage",
  "fingerprint.denylist": "env_aws,env_azure,env_digitalocean,env_gce",
};

describeWith(["nomad", "setpriv"], "Nomad", () => {
  const stage = new Stage();

  test("places a job with a service, which follows the node's maintenance and leaves with the job", async () => {
    const { api, port: consulPort, ...agent } = await stage.agent("node-1", "us-east");
    const { port } = await stage.service("backend");
    const http = await freePort();
    const rpc = await freePort();
    const serf = await freePort();
    const config = {
      data_dir: join(stage.folder, "nomad"),
      bind_addr: "127.0.0.1",
      ports: { http, rpc, serf },
      advertise: { http: "127.0.0.1", rpc: "127.0.0.1", serf: "127.0.0.1" },
      disable_update_check: true,
      consul: { address: `127.0.0.1:${consulPort}` },
      server: { enabled: true, bootstrap_expect: 1 },
      client: { enabled: true, network_interface: "lo", cpu_total_compute: 1_000, options: ONLY_THIS_MACHINE },
      plugin: [{ raw_exec: { config: [{ enabled: true }] } }],
    };
    // As root, Nomad would change the machine's control groups.
    const asUser = process.getuid?.() === 0 ? ["--reuid=nobody", "--regid=nogroup", "--clear-groups"] : [];
    const program = join(stage.folder, "nomad-program");
    copyFileSync(findProgram("nomad") as string, program);
    chmodSync(stage.folder, 0o777);
    const file = stage.write("nomad.json", JSON.stringify(config));
    const nomad = stage.start("setpriv", [...asUser, program, "agent", "-config", file]);
    const run = (...args: string[]) => stage.run("nomad", args, { NOMAD_ADDR: `http://127.0.0.1:${http}` });
    await until("the node", WITHIN_MS, async () => (await run("node", "status")).stdout.includes("ready"));

    const job = `job "shop" {
      group "shop" {
        network {
          port "web" { static = ${port} }
        }
        service {
          name = "shop"
          port = "web"
          tagged_addresses { wan = "192.0.2.1" }
          check {
            type = "http"
            path = "/"
            interval = "1s"
            timeout = "1s"
            failures_before_critical = 3
          }
        }
        task "wait" {
          driver = "raw_exec"
          config {
            command = "/bin/sleep"
            args = ["120"]
          }
        }
      }
    }`;
    const passing = (count: number) =>
      until(`${count} instances`, WITHIN_MS, async () => (await api.passing("shop")).length === count);
    expect(await run("job", "run", "-detach", stage.write("shop.hcl", job))).toMatchObject({ code: 0 });
    await passing(1);
    await api.send("PUT agent/maintenance?enable=true");
    await passing(0);
    await api.send("PUT agent/maintenance?enable=false");
    await passing(1);
    await run("job", "stop", "-detach", "shop");
    await until("the removal", WITHIN_MS, async () => /shop.* is deregistered/.test(agent.output()));
    expect(nomad.output()).not.toMatch(/consul\.sync: (Consul does NOT|failed)/);
  });
});
