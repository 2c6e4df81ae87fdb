/** The sites of the benchmark. Each has a service of its own with two equal clusters. */
import { once } from "node:events";
import { get, type IncomingMessage } from "node:http";
import { TestRegion } from "../../../workers/site/region.test-helper.ts";

export function regionWith(
  count: number,
  affinity: "none" | "cookie",
  origin: string,
): { region: TestRegion; hosts: string[] } {
  const region = new TestRegion();
  const names = Array.from({ length: count }, (_, i) => `shop-${i}`);
  const sites = names.map((service) => ({ hosts: [`www.${service}.example`], service }));
  region.apply(
    sites,
    // With the site's host, workerd would send each request through the relay.
    names.map((name) => ({ name, affinity, host_header: "endpoint" })),
  );
  for (const name of names) for (const copy of ["a", "b"]) region.put(`${name}-${copy}`, origin, [name]);
  return { region, hosts: sites.flatMap(({ hosts }) => hosts) };
}

/** The affinity cookie that a first visit gets. */
export async function cookieOf(url: string, host: string): Promise<string> {
  const [response] = (await once(get(url, { headers: { host } }), "response")) as [IncomingMessage];
  const cookie = response.resume().headers["set-cookie"]?.[0]?.split(";")[0];
  if (!cookie) throw new Error(`${host} answered ${response.statusCode} without a cookie`);
  return cookie;
}
