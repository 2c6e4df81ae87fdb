import { readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test, vi } from "vitest";
import { ROOT } from "../base/layout.ts";
import { forWorker } from "../local/topology.ts";
import { deployedNow } from "./changed-deployment.ts";
import { type Deployable, deployable } from "./deployable.ts";
import { renderWranglerToml } from "./wrangler-toml.ts";

const SHIPPED = readFileSync(join(ROOT, "infra/topologies/three-regions.yaml"), "utf8");
const at = (subdomain: string) =>
  deployable(SHIPPED.replace(": example", `: ${subdomain}\n  tunnels: true`), "my.yaml");
const tomlOf = (file: Deployable) => renderWranglerToml(file, { directory: ROOT, federation: "federation.json" });

test("a deployment does not ask the placeholder addresses of an earlier record", async () => {
  const subdomains = new Set<string | undefined>();
  vi.stubGlobal("fetch", async (url: string) => {
    subdomains.add(url.split(".")[1]);
    return new Response(null, { status: 404 });
  });
  await deployedNow(at("acme").federation, { previous: at("example").federation, token: () => "a.b.c" });
  expect([...subdomains]).toEqual(["acme"]);
});

test("the wrangler file names no placeholder as the gateway", () => {
  expect(tomlOf(at("example"))).not.toContain("MPREG_TUNNEL_URL");
  expect(tomlOf(at("acme"))).toContain("MPREG_TUNNEL_URL");
});

test("the Workers of a local planet or of Miniflare get no placeholder address", () => {
  expect(JSON.stringify(forWorker(at("example").federation))).not.toContain("example.workers.dev");
});
