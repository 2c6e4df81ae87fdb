/** The section `private_networks` of a federation file: networks that Workers reach through a Cloudflare Tunnel. */
import { z } from "zod";
import { asName } from "../input/text-fields.ts";
import { bindingOf, overlap } from "../network/network-addresses.ts";
import type { Contradiction } from "./read-file.ts";

const MAX_NETWORKS = 16;
/** The addresses of a network become one variable of a Worker, which holds 5 KB. */
const MAX_ADDRESSES = 16;

const HOST = /^(?=.{1,253}$)(\*\.)?([a-z0-9_-]{1,63}\.)*[a-z_][a-z0-9_-]{0,62}$/;
const ADDRESS = z.union([z.ipv4(), z.ipv6(), z.cidrv4(), z.cidrv6(), z.string().regex(HOST)]);

const network = z.strictObject({
  name: asName(z.string())
    .toLowerCase()
    .regex(/^[a-z0-9][a-z0-9_-]{0,39}$/, "up to 40 letters, digits, - and _")
    .describe("The name of a [network behind cloudflared](../guides/PRIVATE-NETWORKS.md#cloudflares-own-tunnels)."),
  tunnel_id: asName(z.guid("the UUID that cloudflared tunnel list shows"))
    .toLowerCase()
    .describe("The id of the Cloudflare Tunnel that leads into the network."),
  addresses: z
    .array(
      asName(z.string())
        .overwrite((text) => text.trim().toLowerCase().replace(/\.$/, ""))
        .refine(
          (text) => ADDRESS.safeParse(text).success,
          "an IP address, a range such as 10.0.0.0/16, or a host name such as *.office.internal, without a scheme or port",
        ),
    )
    .min(1)
    .max(MAX_ADDRESSES)
    .describe(
      "IP addresses, ranges and host names, such as `10.0.0.0/16` or `*.office.internal`. Checks and requests for them go through the tunnel.",
    ),
});

export const privateNetworksSchema = z.array(network).max(MAX_NETWORKS);
export type PrivateNetwork = z.infer<typeof network>;

/** A cluster belongs to the network that has its address, so no address may be in two of them. */
export function networkContradictions(networks: readonly PrivateNetwork[] = []): Contradiction[] {
  return networks.flatMap(({ name, addresses }, index) =>
    networks.slice(0, index).flatMap((earlier): Contradiction[] => {
      const at = ["private_networks", index];
      if (bindingOf(earlier.name) === bindingOf(name)) {
        const message = `the name ${name} is taken by the network ${earlier.name}`;
        return [{ path: [...at, "name"], expected: "a name that is not used yet", message }];
      }
      return addresses.flatMap((address, i) => {
        const other = earlier.addresses.find((each) => overlap(each, address));
        if (other === undefined) return [];
        const message = `${address} overlaps ${other} of the network ${earlier.name}. If both networks use these addresses, give their servers different host names and list those`;
        return [{ path: [...at, "addresses", i], expected: "an address that no other network has", message }];
      });
    }),
  );
}
