/** `catalog/*` and `health/*`. */
import { idSchema } from "../../../../hub-core/base/input/schemas.ts";
import type { Coordinates } from "../../../../hub-core/base/types.ts";
import type { Mirror } from "../../../../hub-core/catalog/mirror/index.ts";
import { nearestFirst } from "../../../../workers/edge/handlers/integrations/datacenter.ts";
import {
  booleanParameter,
  type ConsulAnswer,
  ConsulError,
  type ConsulNode,
  catalogServiceView,
  checkView,
  type Endpoints,
  filterOf,
  flatView,
  type Instance,
  indexes,
  nodeId,
  nodeView,
} from "../../formats/index.ts";
import { type ConsulCall, type Handler, homeOf } from "../call.ts";
import { isCritical, isStandby } from "./admissions.ts";
import { blockingQuery } from "./blocking.ts";
import { indexAt } from "./indexes.ts";
import { type CatalogNode, eachInstance, listInstances, nodesOf, type Selection, sortedBy } from "./instances.ts";

type Row = Readonly<Record<string, unknown>>;

/** Nodes are derived from their services, so they have no history of their own. */
const NODE_INDEX = 1;

export const CATALOG_ENDPOINTS: Endpoints<Handler> = {
  "GET catalog/services": listServices,
  "GET catalog/service/*": (call, name) =>
    queryService(call, name, (instance) => (isStandby(instance) ? [] : [catalogRow(instance)])),
  "GET health/checks/*": (call, name) => queryService(call, name, serviceChecks),
  "GET health/service/*": (call, name) => {
    const onlyPassing = booleanParameter(call.query, "passing");
    return queryService(call, name, (instance) => (onlyPassing && !isPassing(instance) ? [] : [healthRow(instance)]));
  },
  "GET catalog/nodes": (call) => queryNodes(call, ({ node }) => [nodeRow(node)], false),
  "GET catalog/node/*": (call, name) => showNode(call, name, "map"),
  "GET catalog/node-services/*": (call, name) => showNode(call, name, "list"),
  "GET health/node/*": (call, name) => {
    const isNamed = named(name);
    return queryNodes(call, (node) => (isNamed(node) ? allChecks(node) : []));
  },
  "GET health/state/*": (call, state) => {
    if (state === "") throw new ConsulError(400, "Missing check state");
    return queryNodes(call, (node) => allChecks(node).filter(({ Status }) => state === "any" || Status === state));
  },
};

function listServices(call: ConsulCall): Promise<ConsulAnswer> {
  const matches = rowFilter(call);
  const selection = regionsOf(call);
  return blockingQuery(call, selection, async (mirror, { dependOn }) => {
    const tags = new Map<string, Set<string>>();
    for await (const instance of eachInstance(call, mirror, selection)) {
      if (!matches(call.query.has("filter") ? catalogRow(instance) : {})) continue;
      // APISIX watches only this list, and then reads the instances of every service.
      const { id, address, port } = instance.service;
      dependOn([instance.node.name, id, address, port]);
      const known = tags.getOrInsertComputed(instance.service.name, () => new Set());
      for (const tag of instance.service.tags) known.add(tag);
    }
    return Object.fromEntries(sortedBy([...tags], ([name]) => name).map(([name, all]) => [name, [...all].sort()]));
  });
}

function queryService(call: ConsulCall, service: string, rowsOf: (instance: Instance) => Row[]): Promise<ConsulAnswer> {
  if (service === "") throw new ConsulError(400, "Missing service name");
  const matches = rowFilter(call);
  const tags = call.query.getAll("tag").filter((tag) => tag !== "");
  const hasTags = (instance: Instance): boolean =>
    tags.every((tag) => instance.service.tags.some((own) => own.toLowerCase() === tag.toLowerCase()));
  const selection = { ...regionsOf(call), service };
  // The choice changes the checks, so a filter that tests them applies only afterwards.
  const canUse = /\b(Checks|CheckID|Status)\b/.test(call.query.get("filter")?.replace(/"[^"]*"/g, "") ?? "")
    ? (instance: Instance): boolean => rowsOf(instance).length > 0
    : (instance: Instance): boolean => rowsOf(instance).some(matches);
  // `passing` leaves a failing instance without a row that the filter could test.
  const fits = (instance: Instance): boolean => rowsOf(instance).length === 0 || canUse(instance);
  return blockingQuery(call, selection, async (mirror, { admissions }) => {
    const listed = idSchema.safeParse(service).success ? await listInstances(call, mirror, selection) : [];
    const all = await admissions.mark(listed.filter(hasTags), { canUse, fits, areSelective: tags.length > 0 });
    const instances = withFailover(all, call, (instance) => isPassing(instance) && canUse(instance));
    const sorted = await sortNear(call, mirror, instances, ({ cluster }) => cluster.coordinates);
    return sorted.flatMap(rowsOf).filter(matches);
  });
}

/** Without `dc`, a query for services reads all regions, so that it can fail over. */
function regionsOf({ query, datacenter }: ConsulCall): Selection {
  return query.get("dc") ? { region: datacenter } : {};
}

/** The datacenter's instances. If none of them passes, also those of the nearest datacenter in which one does. */
function withFailover(
  instances: readonly Instance[],
  call: ConsulCall,
  serves: (instance: Instance) => boolean,
): Instance[] {
  const local = instances.filter(({ node }) => node.datacenter === call.datacenter);
  if (local.some(serves)) return local;
  const sorted = nearestFirst(instances, homeOf(call), ({ cluster }) => cluster.coordinates);
  const fallback =
    sorted.find(serves) ?? [...local, ...sorted].find((each) => !isCritical(each)) ?? local[0] ?? sorted[0];
  return instances.filter(({ node }) => [call.datacenter, fallback?.node.datacenter].includes(node.datacenter));
}

function queryNodes(call: ConsulCall, rowsOf: (node: CatalogNode) => Row[], showsHealth = true): Promise<ConsulAnswer> {
  const matches = rowFilter(call);
  return blockingQuery(call, { region: call.datacenter }, async (mirror, { admissions, dependOn }) => {
    const all = await nodesOf(call, mirror, showsHealth ? admissions : null);
    // Traefik watches only these checks, and then reads lists that may have failed over to another region.
    for (const serving of admissions.distant) dependOn(serving);
    const nodes = await sortNear(call, mirror, all, ({ coordinates }) => coordinates);
    return nodes.flatMap(rowsOf).filter(matches);
  });
}

function showNode(call: ConsulCall, name: string, form: "map" | "list"): Promise<ConsulAnswer> {
  const matches = filterOf(call.query);
  const isNamed = named(name);
  return blockingQuery(call, { region: call.datacenter }, async (mirror) => {
    const found = (await nodesOf(call, mirror)).find(isNamed);
    if (!found) return form === "map" ? null : { Node: null, Services: null };
    const services = found.instances.map(serviceRow).filter(matches);
    const Services = form === "map" ? Object.fromEntries(services.map((row) => [row.ID, row])) : services;
    return { Node: nodeRow(found.node), Services };
  });
}

/** The parameter `near` names a node. That node comes first, and the others follow by their distance from it. */
async function sortNear<T extends { readonly node: ConsulNode }>(
  call: ConsulCall,
  mirror: Mirror | null,
  items: readonly T[],
  placeOf: (item: T) => Coordinates,
): Promise<readonly T[]> {
  const near = call.query.get("near");
  if (!near) return items;
  const isOrigin = named(near === "_agent" ? call.node.name : near);
  const listed = items.find(isOrigin);
  const known = listed ? placeOf(listed) : (await nodesOf(call, mirror)).find(isOrigin)?.coordinates;
  const sorted = nearestFirst(items, known ?? homeOf(call), placeOf);
  return sorted.sort((a, b) => Number(isOrigin(b)) - Number(isOrigin(a)));
}

function named(name: string): (item: { readonly node: ConsulNode }) => boolean {
  if (name === "") throw new ConsulError(400, "Missing node name");
  return ({ node }) => node.name.toLowerCase() === name.toLowerCase() || nodeId(node) === name;
}

function rowFilter({ query }: ConsulCall): (row: Row) => boolean {
  // Nodes have no metadata, so none matches `node-meta`.
  return query.has("node-meta") ? () => false : filterOf(query);
}

function isPassing({ nodeChecks, service }: Instance): boolean {
  return [...nodeChecks, ...service.checks].every(({ status }) => status === "passing");
}

function indexOf({ cluster }: Instance): number {
  return indexAt(Date.parse(cluster.state_since_at));
}

function nodeRow(node: ConsulNode): Row {
  return { ...nodeView(node), ...indexes(NODE_INDEX) };
}

function serviceRow(instance: Instance): Row {
  const { service } = instance;
  const Meta = Object.keys(service.meta).length > 0 ? service.meta : null;
  return { ...catalogServiceView(service), Meta, ...indexes(indexOf(instance)) };
}

/**
 * Builds an entry of `catalog/service`. The entry shows no health, so it has a constant index that health changes do
 * not affect.
 */
function catalogRow({ node, service }: Instance): Row {
  return { ...flatView(node, service), ...indexes(NODE_INDEX) };
}

function healthRow(instance: Instance): Row {
  const ofNode = instance.nodeChecks.map((check) => checkView(instance.node, check, null, indexOf(instance)));
  return {
    Node: nodeRow(instance.node),
    Service: serviceRow(instance),
    Checks: [...ofNode, ...serviceChecks(instance)],
  };
}

function serviceChecks(instance: Instance): Row[] {
  const { node, service } = instance;
  return sortedBy(service.checks, ({ id }) => id).map((check) => checkView(node, check, service, indexOf(instance)));
}

function allChecks({ node, checks, instances }: CatalogNode): Row[] {
  const ofNode = checks.map((check) => checkView(node, check, null, NODE_INDEX));
  return sortedBy([...ofNode, ...instances.flatMap(serviceChecks)], ({ CheckID }) => String(CheckID));
}
