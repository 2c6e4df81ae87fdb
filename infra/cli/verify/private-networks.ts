/** Checks the bindings through which Workers reach networks behind cloudflared. */
import { isHttp } from "../../../hub-core/base/network/endpoint-address.ts";
import { overlap } from "../../../hub-core/base/network/network-addresses.ts";
import { type Check, type Finding, failed, failureAt, ok } from "./check.ts";
import { mapConcurrently, type Session } from "./session.ts";

export const networks: Check = {
  expected: "the edge and the hubs of every region reach a cluster in each private network",
  advice:
    "Check that cloudflared runs with the network's tunnel_id and reaches the address, and that every region was deployed with the current federation file.",
  async run(session) {
    const listed = await session.call(({ admin }) => admin.diagnostics.networks.$get());
    if (listed.networks.length === 0)
      return [{ status: "skipped", found: "the federation file has no private_networks" }];
    const urls = [session.options.clusterUrl ?? [], await endpoints(session)].flat();
    const findings: Finding[] = [];
    for (const { name, addresses } of listed.networks) {
      const url = urls.find((each) => addresses.some((address) => overlap(address, new URL(each).hostname)));
      if (url === undefined) {
        const advice = "Register a cluster in the network, or give one of its pages as --cluster-url.";
        findings.push({ status: "warning", found: `${name} was not tested, because it has no cluster`, advice });
      } else findings.push(...(await fromEveryRegion(session, name, url)));
    }
    return findings;
  },
};

function fromEveryRegion(session: Session, name: string, url: string): Promise<Finding[]> {
  const { origin } = new URL(url);
  return mapConcurrently(session.regions, ({ region, hub_id: hub }) =>
    session
      .call(({ admin }) => admin.diagnostics.network.$get({ query: { url } }), { hub })
      .then(({ edge_error, hub_error }) => {
        const error = edge_error ?? hub_error;
        if (error === null) return ok(`${region} reached ${origin} in ${name}`);
        return failed(
          `${edge_error ? "the edge" : "the hubs"} of ${region} cannot reach ${origin} in ${name}: ${error}`,
        );
      }, failureAt(region)),
  );
}

/** The HTTP endpoints of all clusters. Those of passing clusters come first, because a dead one proves nothing. */
async function endpoints(session: Session): Promise<string[]> {
  const found: { readonly state: string; readonly endpoints?: unknown }[] = [];
  for (let cursor: string | null = ""; cursor !== null;) {
    const query: { limit: string; cursor?: string } = { limit: "1000", ...(cursor && { cursor }) };
    const page = await session.call(({ api }) => api.clusters.$get({ query }));
    found.push(...page.clusters);
    cursor = page.next_cursor;
  }
  return found
    .toSorted((a, b) => Number(b.state === "passing") - Number(a.state === "passing"))
    .flatMap((cluster) => (cluster.endpoints as readonly { readonly url: string }[]).map(({ url }) => url))
    .filter(isHttp);
}
