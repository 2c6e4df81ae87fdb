import { expect, test, vi } from "vitest";
import { testEdge } from "./commands/edge.test-helper.ts";
import { explainMiss } from "./other-namespaces.ts";
import { programFor } from "./program.ts";

const edge = testEdge();
const offer = (name: string, healthy = true): object => ({ name, healthy, tags: [], capacity: null, load: 0 });
const cluster = (cluster_id: string, namespace: string, ...services: object[]): object => ({
  cluster_id,
  namespace,
  services,
  region: "eu-west",
  state: "passing",
  vouched: true,
  load: 0,
  hub_id: "hub",
});

async function explanationOf(line: string, namespaces: readonly string[]): Promise<string> {
  const holders = namespaces.map((namespace) => ({ namespace }));
  edge.says = ({ url }) => {
    if (url.startsWith("/api/services?")) return [200, { services: [{ name: "pay" }] }];
    if (url === "/api/services/pay") return [200, { offered_by: holders }];
    if (url === "/api/sites?clusters=count") return [200, { sites: [], services: holders }];
    if (url === "/api/dns-records") return [200, { hosts: holders.map((each) => ({ ...each, host: "pay.test" })) }];
    const code = url.startsWith("/api/dns-records") ? "dns_host_unknown" : "service_unknown";
    return [404, { status: 404, code, detail: "There is none." }];
  };
  const args = line.split(" ");
  const { error } = await edge.run(...args);
  const top = (await programFor(args)).commands.find((each) => each.name() === args[0]);
  const command = top?.commands.find((each) => each.name() === args[1]) ?? top;
  if (command) command.args = command.parseOptions(args.slice(command === top ? 1 : 2)).operands;
  const write = vi.spyOn(process.stderr, "write").mockReturnValue(true);
  if (command) await explainMiss(error, command);
  return write.mock.calls.map(([text]) => text).join("");
}

test("a service that is missing in one namespace is named in the other", async () => {
  expect(await explanationOf("route --service pay --namespace shop", ["billing", "billing"])).toBe(
    "pay exists in the namespace billing, and this command used shop. If you mean that, give --namespace billing\n",
  );
});

test.each([
  ["canary stop pay", "pay"],
  ["dns pause Pay.test", "Pay.test"],
])("mpreg %s names the namespace that has %s", async (line, name) => {
  expect(await explanationOf(line, ["shop"])).toContain(`${name} exists in the namespace shop, and this command used`);
});

test("a service that no namespace has gets a similar name", async () => {
  expect(await explanationOf("route --service pya", [])).toBe("pya exists in no namespace (did you mean pay?)\n");
});

test("a rollback in an empty namespace names the one that has a sites file", async () => {
  expect(await explanationOf("rollback", ["shop"])).toContain(
    "applied in the namespace shop, and this command used default",
  );
});

test("another namespace is not named if the command's own has the service", async () => {
  expect(await explanationOf("route --service pay --namespace shop", ["billing", "shop"])).toBe("");
});

test("lists show the namespace only if there is more than default", async () => {
  let clusters = [cluster("a", "default", offer("web"))];
  const services = [{ name: "web", healthy: 1, clusters: 2, capacity: null, load: 0, regions: ["eu-west"] }];
  edge.says = () => [200, { clusters, services, active: [], next_cursor: null }];
  for (const list of ["clusters", "services"]) expect((await edge.run(list)).out).not.toContain("NAMESPACE");
  clusters = [...clusters, cluster("b", "shop", offer("web", false))];
  expect((await edge.run("clusters")).out).toMatch(/NAMESPACE\na .* default\nb .* shop\n/);
  expect((await edge.run("services")).out).toMatch(/NAMESPACE\nweb .* default 1\/1, shop 0\/1\n/);
});

test("services does not count a critical cluster as healthy in its namespace", async () => {
  const clusters = [
    cluster("a", "default", offer("web")),
    { ...cluster("b", "shop", offer("web")), state: "critical" },
  ];
  const services = [{ name: "web", healthy: 1, clusters: 2, capacity: null, load: 0, regions: ["eu-west"] }];
  edge.says = () => [200, { clusters, services, active: [], next_cursor: null }];
  expect((await edge.run("services")).out).toContain("default 1/1, shop 0/1\n");
});

test("services takes the namespaces from the totals, instead of reading all clusters", async () => {
  const shares = [{ namespace: "shop", name: "web", clusters: 20_000, healthy: 20_000 }];
  const totals = { has_namespaces: true, found_services: 1, services: shares };
  const services = [{ ...shares[0], capacity: null, load: 0, regions: ["eu-west"] }];
  edge.says = () => [200, { clusters: [], totals, services, active: [], next_cursor: null }];
  expect((await edge.run("services")).out).toMatch(/NAMESPACE\nweb .* shop\n/);
  const listings = edge.asked.map(({ url }) => url).filter((url) => url.startsWith("/api/clusters"));
  expect(listings).toEqual(["/api/clusters?totals=services&limit=1"]);
});
