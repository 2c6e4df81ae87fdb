/** A Consul client library registers a service in two regions. One cluster is killed, and its consumers must follow. */
import Consul from "consul";
import { expect, test } from "vitest";
import { until } from "../../planet/local-planet.ts";
import { documented } from "../documented.ts";
import { describeWith, freePort } from "../programs.ts";
import { Stage, WITHIN_MS } from "./setup.ts";

const TAGS = ["metrics", "traefik.enable=true", "traefik.http.routers.shop.rule=PathPrefix(`/`)"];
const OFFLINE = "global: { checkNewVersion: false, sendAnonymousUsage: false }\n";

describeWith(["prometheus", "traefik", "dig"], "tools that know only Consul", () => {
  const stage = new Stage();

  async function startCluster(name: string, region: string) {
    const [service, agent] = await Promise.all([stage.service(name), stage.agent(name, region)]);
    const check = { name: "alive", http: `http://127.0.0.1:${service.port}/`, interval: "1s", timeout: "10s" };
    await new Consul({ host: "127.0.0.1", port: agent.port }).agent.service.register({
      name: "shop",
      port: service.port,
      tags: TAGS,
      check,
    });
    return { name, port: service.port, kill: () => Promise.all([service.stop(), agent.stop()]) };
  }

  test("Prometheus, Traefik and dig find a service, and follow when its cluster is killed", async () => {
    const [dns, prometheus, traefik] = await Promise.all([freePort(), freePort(), freePort()]);
    const [near, far, agent] = await Promise.all([
      startCluster("ashburn", "us-east"),
      startCluster("montreal", "ca-central"),
      stage.agent("gateway", "us-east", ["--dns", String(dns), "--place", "IAD"]),
    ]);
    const scraping = documented("prometheus.md", "yaml", { 8500: String(agent.port), "15s": "1s" });
    const routing = documented("load-balancers.md", "yaml", {
      8500: String(agent.port),
      ":8000": `127.0.0.1:${traefik}`,
    });
    expect(scraping + routing).not.toMatch(/mpreg/i);
    stage.start("prometheus", [
      `--config.file=${stage.write("prometheus.yml", scraping)}`,
      `--web.listen-address=127.0.0.1:${prometheus}`,
      "--storage.tsdb.path=data",
    ]);
    stage.start("traefik", [`--configfile=${stage.write("traefik.yml", routing + OFFLINE)}`]);

    const get = async (port: number, path: string): Promise<string> =>
      (await fetch(`http://127.0.0.1:${port}${path}`)).text();
    const updates = async (): Promise<string | undefined> =>
      /^prometheus_sd_received_updates_total\{name="scrape"\} (\d+)/m.exec(await get(prometheus, "/metrics"))?.[1];
    const users = ({ name, port }: typeof near): Record<string, () => Promise<boolean>> => ({
      dig: async () => {
        const { stdout } = await stage.run("dig", [
          "@127.0.0.1",
          "-p",
          String(dns),
          "+short",
          "shop.service.consul",
          "SRV",
        ]);
        return stdout.includes(` ${port} `) && (port === near.port || !stdout.includes(` ${near.port} `));
      },
      Traefik: async () => (await get(traefik, "/")).startsWith(name) && (await get(traefik, "/")).startsWith(name),
      "Prometheus' targets": async () => {
        const { activeTargets } = JSON.parse(await get(prometheus, "/api/v1/targets")).data;
        return activeTargets.length === 1 && activeTargets[0].labels.node === name;
      },
    });
    const scraped = ({ name }: typeof near) =>
      until(`a scrape of ${name}`, WITHIN_MS, async () =>
        (await get(prometheus, `/api/v1/query?query=${name}`)).includes('"job":"shop"'),
      );
    for (const [user, isServed] of Object.entries(users(near))) await until(user, WITHIN_MS, isServed);
    await scraped(near);

    const updatesBefore = await updates();
    const followers = { ...users(far), "Prometheus' discovery": async () => (await updates()) !== updatesBefore };
    const killedAt = Date.now();
    await near.kill();
    const times = Object.entries(followers).map(async ([user, hasFollowed]) => {
      await until(user, WITHIN_MS, hasFollowed);
      return `${user} ${Date.now() - killedAt} ms`;
    });
    const failed = await until(
      "the failure",
      WITHIN_MS,
      async () => (await agent.api.send("GET health/state/critical")).body[0],
    );
    console.log(`followed after: ${(await Promise.all(times)).join(", ")}`);
    expect(failed.Output, "the hub must not wait for the TTL").not.toContain("heartbeat");
    await scraped(far);
  });
});
