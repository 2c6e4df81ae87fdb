/** Nodes, services and checks in the JSON of Consul 1.7. */
import { hash32 } from "../../../hub-core/base/random.ts";
import type { Check, ConsulNode, Service } from "./service.ts";

type View = Readonly<Record<string, unknown>>;

export function indexes(index: number): View {
  return { CreateIndex: index, ModifyIndex: index };
}

/** Derives a node's id from its datacenter and name, because Consul's clients expect a stable UUID. */
export function nodeId({ name, datacenter }: ConsulNode): string {
  const words = [0, 1, 2, 3].map((seed) => hash32(`${datacenter}/${name}`, seed).toString(16).padStart(8, "0"));
  return words.join("").replace(/(.{8})(.{4})(.{4})(.{4})/, "$1-$2-$3-$4-");
}

export function nodeView(node: ConsulNode): View {
  const { name, address, datacenter } = node;
  const TaggedAddresses = { lan: address, wan: address, ...byIpVersion(address, address) };
  return { ID: nodeId(node), Node: name, Address: address, Datacenter: datacenter, TaggedAddresses, Meta: {} };
}

export function serviceView(service: Service): View {
  const { id, name, tags, meta, port, address, weights, taggedAddresses, enableTagOverride = false } = service;
  const derived = byIpVersion(address, { Address: address, Port: port });
  return {
    ID: id,
    Service: name,
    Tags: tags,
    Meta: meta,
    Port: port,
    Address: address,
    TaggedAddresses: taggedAddresses ? { ...derived, ...taggedAddresses } : derived,
    Weights: weights,
    EnableTagOverride: enableTagOverride,
  };
}

/** A service as Consul's catalog returns it, which includes empty service mesh fields. */
export function catalogServiceView(service: Service): View {
  return { ...serviceView(service), Proxy: { MeshGateway: {}, Expose: {} }, Connect: {} };
}

/** An entry of `catalog/service`, which has the fields of the node and the service in one object. */
export function flatView(node: ConsulNode, service: Service): View {
  const { Meta: NodeMeta, ...ofNode } = nodeView(node);
  const { Service: ServiceName, ...ofService } = catalogServiceView(service);
  const prefixed = Object.entries(ofService).map(([field, value]) => [`Service${field}`, value]);
  return { ...ofNode, NodeMeta, ServiceKind: "", ServiceName, ...Object.fromEntries(prefixed) };
}

export function checkView(node: ConsulNode, check: Check, service: Service | null, index: number): View {
  return {
    Node: node.name,
    CheckID: check.id,
    Name: check.name,
    Status: check.status,
    Notes: check.notes,
    Output: check.output,
    ServiceID: service?.id ?? "",
    ServiceName: service?.name ?? "",
    ServiceTags: service?.tags ?? [],
    Type: check.type,
    Definition: {},
    ...indexes(index),
  };
}

function byIpVersion(address: string, value: unknown): View | undefined {
  if (address.includes(":")) return { lan_ipv6: value, wan_ipv6: value };
  return /^[\d.]+$/.test(address) ? { lan_ipv4: value, wan_ipv4: value } : undefined;
}
