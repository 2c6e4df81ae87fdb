import { CLUSTER_LABELS } from "../../hub-core/base/cluster-labels.ts";

/**
 * The description in docs/reference/CONFIGURATION.md of each key that belongs to one kind of file. The keys of the shared
 * sections have theirs in hub-core/base/config/sections.ts.
 */
export const MEANINGS: Readonly<Record<string, string>> = {
  "federation.name": "The name of the federation. Hubs link only to hubs of the same federation.",
  "federation.profile": "The [profile](#profiles) of all hubs.",
  "federation.workers_subdomain":
    "Your Cloudflare account's subdomain. Regions without a `url` are served at `mpreg-REGION.SUBDOMAIN.workers.dev`. `example` is a [placeholder](COMMANDS.md#placeholder-addresses).",
  profile: "The [profile](#profiles). In a federation file, this is an alias of `federation.profile`.",
  "federation.tunnels":
    "Whether `mpreg deploy` adds the gateway, in which agents' [tunnels](../guides/PRIVATE-NETWORKS.md#on-cloudflare) end. A local planet always has one.",
  "federation.tunnel_url":
    "A custom domain for the gateway, instead of its workers.dev address. It implies `tunnels: true`.",
  "regions[].id": "The name of the region.",
  "regions[].coordinates": "The location of the region.",
  "regions[].location_hint": "The area in which Cloudflare should create the region's hubs.",
  "regions[].jurisdiction":
    "Restricts the region's hubs, their storage and a new KV namespace to a Cloudflare jurisdiction.",
  "regions[].url": "The base URL of the region's edge. A local planet ignores it.",
  "hubs[].id": "The unique name of the hub.",
  "hubs[].region": "The region that runs the hub.",
  "hubs[].hub_tier": "The hub's [tier](../guides/CONCEPTS.md#tiers-and-groups).",
  "hubs[].parent_hub": "The id of the parent. Every hub except the global hub needs one.",
  "hubs[].coordinates": "The location of the hub. The default is the region's location.",
  "hubs[].url": "The base URL of a hub that is not reached through its region's edge.",
  "clusters[].id": "The name of a demo cluster. A local planet starts a small HTTP server for each.",
  "clusters[].region": "The region of the demo cluster.",
  "clusters[].coordinates": "The location of the demo cluster.",
  "clusters[].services[].name": "The name that clients ask for.",
  "clusters[].services[].version": "The version of the service.",
  "clusters[].services[].tags": "Labels by which clients can select clusters.",
  "clusters[].services[].weight":
    "The relative share of clients among equally good clusters. The default differs from that of a [cluster file](#cluster-file).",
  "clusters[].services[].capacity": "The number of concurrent requests that the service can handle.",
  "clusters[].namespace": "The namespace of the demo cluster.",
  ...Object.fromEntries(
    Object.entries(CLUSTER_LABELS).map(([name, { example }]) => [
      `clusters[].${name}`,
      `A label, such as \`${example}\`, that routing requests can require.`,
    ]),
  ),
  "observability.logs.sampling_rate": "The share of invocations whose log lines Cloudflare collects. 0 turns logs off.",
  "observability.logs.otlp_destinations":
    "The destinations to which Cloudflare [exports](../operation/MONITORING.md#export-logs-and-traces) logs.",
  "observability.logs.persist": "Whether Cloudflare also stores the logs.",
  "observability.logs.invocations": "Adds a line for every request, alarm and socket message.",
  "observability.traces.sampling_rate":
    "The share of requests that Cloudflare traces. Without a `traces` section, it traces none.",
  "observability.traces.otlp_destinations": "The destinations to which Cloudflare exports traces.",
  "observability.traces.persist": "Whether Cloudflare also stores the traces.",
  "private_networks[].name":
    "The name of a [network behind cloudflared](../guides/PRIVATE-NETWORKS.md#cloudflares-own-tunnels).",
  "private_networks[].tunnel_id": "The id of the Cloudflare Tunnel that leads into the network.",
  "private_networks[].addresses":
    "IP addresses, ranges and host names, such as `10.0.0.0/16` or `*.office.internal`. Checks and requests for them go through the tunnel.",
  "commands.namespace":
    "The namespace of the commands that run in this file's folder or below it, unless they have `--namespace`. Lists still show all namespaces. Hubs and edges ignore it.",
  "latency[].between": "The ids of two regions.",
  "latency[].rtt_ms": "The round-trip time between the two regions, which a local planet emulates.",

  "node.id": "The unique name of the hub.",
  "node.region": "The region to which the hub belongs.",
  "node.hub_tier": "The hub's [tier](../guides/CONCEPTS.md#tiers-and-groups).",
  "node.coordinates": "The location of the hub.",
  "node.parent_hub": "The id of the parent. Every hub except the global hub needs one.",
  "caddy.enabled":
    "Whether the node [runs Caddy](../sites/OWN-SITES.md#the-nodes-caddy) for its sites. It needs `mesh`.",
  "caddy.http_port":
    "Caddy's port for http, on all addresses. The certificate authority must be able to reach this port at the public port 80.",
  "caddy.https_port": "Caddy's TCP and UDP port for https.",
  "caddy.email": "The contact address for your account at the certificate authority.",
  "caddy.acme_directory": "The certificate authority, whose terms you accept by using it. Also `MPREG_ACME_DIRECTORY`.",
  "caddy.acme_root":
    "The root certificates of a private authority. The node trusts them when it calls `acme_directory`, and in checks from outside. Also `MPREG_ACME_ROOT`.",
  "caddy.certificates[].cert_file":
    "A certificate of your own, with its chain. The node orders no certificate for the hosts that this one covers.",
  "caddy.certificates[].key_file":
    "The certificate's private key. Changes to the certificate and the key apply without a restart.",
  "mesh.port":
    "The port on `listen_host` at which other nodes reach this node's applications, as `http://ADDRESS.node.internal:PORT`. It is the same on all nodes. With `mesh`, the node serves HTTPS with a certificate that it derives from the signing secret.",
  "mesh.application_ports": "The loopback ports of this node that other nodes may reach through `mesh.port`.",
  "mesh.server_key":
    "A secret that belongs to this server alone. `mpreg rotate-key` uses it to send the server a new signing secret.",

  "cluster.id": "The unique name of the cluster.",
  "cluster.place": "The cluster's location as a city, an airport or a cloud region.",
  "cluster.coordinates": "The cluster's location, as an alternative to `place`.",
  "cluster.region": "The cluster's region. The default is the region of the nearest hub.",
  "cluster.endpoints":
    "The URLs at which clients and the proxy reach the cluster. An entry `{ url, weight }` sets its share.",
  "cluster.tunnel": "Makes the agent carry the cluster's traffic, so that the endpoints can be private.",
  "cluster.check":
    "The [check](SITES-FILE.md#checks) that hubs run from outside. With `tunnel`, the agent runs it for each service without `health`.",
  "cluster.priority": "The cluster gets clients only when all clusters with a lower number are full or down.",
  "cluster.version": "The `version` of each service that has none of its own.",
  "cluster.tags": "The `tags` of each service that has none of its own.",
  "cluster.weight": "The `weight` of each service that has none of its own.",
  "cluster.capacity": "The `capacity` of each service that has none of its own.",
  "cluster.ttl":
    "The cluster becomes `critical` after this long without a heartbeat. If `check` is set, there is no limit by default.",
  "cluster.deregister_after":
    "The cluster is removed after this much [downtime](../operation/BACKUPS.md#clusters-that-are-down), at least 10 s. 0 means never. The default is `registry.deregister_after`.",
  "cluster.namespace": "The cluster's [namespace](../operation/SECURITY.md#namespaces).",
  ...Object.fromEntries(
    Object.entries(CLUSTER_LABELS).map(([name, { example }]) => [
      `cluster.${name}`,
      `A label, such as \`${example}\`, that routing requests can require.`,
    ]),
  ),
  "services[].name": "The name that clients ask for.",
  "services[].version": "The version of the service.",
  "services[].tags":
    "Labels by which clients can select clusters. Each has up to 128 printable ASCII characters. [Routes](../guides/ROUTING.md#parameters-and-answers) select a tag that contains a comma with the parameter `tag`.",
  "services[].weight": "The relative share of clients among equally good clusters.",
  "services[].capacity": "The number of concurrent requests that the service can handle.",
  "services[].health":
    "The [check](SITES-FILE.md#checks) that the agent runs. Without it, an HTTP endpoint fails while it refuses connections, provided that it has accepted one from this agent.",
  "services[].load":
    "The URL at which the service [reports its load](../guides/AGENT.md#reporting-load). The default is the `health` URL.",
  "services[].promote":
    "A shell command that the agent runs before the cluster [becomes the active one](../guides/SINGLE-ACTIVE.md#promote-the-database).",
  edges: "The URLs of the edges, in order of preference.",
  token: "A token with the role `agent` for this cluster.",
  token_file: "A file that contains the token. The agent reads it at each connection.",
  "agent.interval": "The time between the agent's health checks.",
  "agent.drain_timeout":
    "The longest wait for open requests when the agent stops. `proxy.edge_freshness` [extends it](../operation/DRAINS.md#edges-that-learn-of-a-drain-later).",
};
