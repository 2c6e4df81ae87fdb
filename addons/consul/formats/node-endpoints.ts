/**
 * The endpoints that read and change the services of one node. They only compute the change. An agent applies it to its
 * own memory, and an edge to the catalog.
 */
import { z } from "zod";
import { filterOf } from "./filter.ts";
import { type ConsulAnswer, ConsulError, type ConsulRequest, type Endpoints, findEndpoint } from "./http.ts";
import { booleanParameter, fields, parseBody } from "./input.ts";
import { parseCheck, parseService } from "./registrations.ts";
import {
  type Check,
  type LocalNode,
  MAX_CHECKS,
  MAX_OUTPUT_CHARS,
  nodeMaintenance,
  type Service,
  STATUSES,
  type Status,
  withCheck,
  withoutCheck,
} from "./service.ts";
import { checkView, serviceView } from "./views.ts";

const STATUS_CODES = { maintenance: 503, critical: 503, warning: 429, passing: 200 } as const;
const MISSING = { AggregatedStatus: "critical", Service: null, Checks: null };

export type NodeEffect =
  | ({ readonly kind: "answer" } & ConsulAnswer)
  /** `renewed` is the id of a check whose TTL starts again. */
  | { readonly kind: "save"; readonly service: Service; readonly renewed?: string }
  | { readonly kind: "remove"; readonly serviceId: string }
  | { readonly kind: "set-node-checks"; readonly checks: readonly Check[] };

export interface NodeCommand {
  /** If `serviceId` or `checkId` is set, `run` needs only the matching service instead of all services of the node. */
  readonly serviceId?: string;
  readonly checkId?: string;
  /** Selects the services whose health the command reports to a load balancer. */
  readonly reportsOn?: (service: Service) => boolean;
  run(local: LocalNode): NodeEffect;
}

/** A drain, a window or a choice of routing that keeps clients from an instance. */
export interface Hold {
  readonly serviceId: string;
  readonly check: Check;
}

export function addHolds(
  services: readonly Service[],
  { reportsOn }: NodeCommand,
  findHolds: (name: string) => Promise<readonly Hold[]>,
): Promise<Service[]> {
  const found = new Map<string, Promise<readonly Hold[]>>();
  return Promise.all(
    services.map(async (service) => {
      if (!reportsOn?.(service)) return service;
      const holds = await found.getOrInsertComputed(service.name, () => findHolds(service.name));
      const hold = holds?.find(({ serviceId }) => serviceId === service.id);
      return hold ? { ...service, checks: [...service.checks, hold.check] } : service;
    }),
  );
}

const updateSchema = z.lazy(() => fields({ Status: z.enum(STATUSES), Output: z.string().default("") }));

const ENDPOINTS: Endpoints<(name: string, request: ConsulRequest) => NodeCommand> = {
  "GET agent/services": (_, request) => listing(request, "ID", ({ services }) => services.map(serviceView)),
  "GET agent/checks": (_, request) =>
    listing(request, "CheckID", ({ node, nodeChecks, services }) => [
      ...nodeChecks.map((check) => checkView(node, check, null, 0)),
      ...services.flatMap((service) => service.checks.map((check) => checkView(node, check, service, 0))),
    ]),
  "GET agent/health/service/name/*": (name, request) => health("name", name, request),
  "GET agent/health/service/id/*": (id, request) => ({ ...health("id", id, request), serviceId: id }),
  "PUT agent/maintenance": (_, { query }) => {
    const reason = maintenanceReason(query);
    return { run: () => ({ kind: "set-node-checks", checks: reason === null ? [] : [nodeMaintenance(reason)] }) };
  },
  "PUT agent/service/register": (_, request) => register(request),
  "PUT agent/service/deregister/*": deregister,
  "PUT agent/service/maintenance/*": maintain,
  "GET agent/service/*": (id) => onService(id, (service) => ({ kind: "answer", body: serviceView(service) })),
  "PUT agent/check/register": (_, { body }) => {
    const { serviceId, check, namespace } = parseCheck(body);
    return inNamespace(
      namespace,
      onService(serviceId, (service) => save(withCheck(service, check))),
    );
  },
  "PUT agent/check/deregister/*": (id) => onCheck(id, (service) => save(withoutCheck(service, id))),
  "PUT agent/check/pass/*": (id, { query }) => update(id, "passing", query.get("note") ?? ""),
  "PUT agent/check/warn/*": (id, { query }) => update(id, "warning", query.get("note") ?? ""),
  "PUT agent/check/fail/*": (id, { query }) => update(id, "critical", query.get("note") ?? ""),
  "PUT agent/check/update/*": (id, { body }) => {
    const { Status, Output } = parseBody(body, updateSchema);
    return update(id, Status, Output);
  },
};

/** Parses a request about a node's own services and checks. Returns null for any other endpoint. */
export function nodeCommand(request: ConsulRequest): NodeCommand | null {
  const found = findEndpoint(ENDPOINTS, request);
  return found?.handler(found.name, request) ?? null;
}

function listing(
  { query }: ConsulRequest,
  idField: string,
  rowsOf: (local: LocalNode) => Readonly<Record<string, unknown>>[],
): NodeCommand {
  const matches = filterOf(query);
  return {
    run(local) {
      const rows = rowsOf(local).filter(matches);
      return { kind: "answer", body: Object.fromEntries(rows.map((row) => [row[idField], row])) };
    },
  };
}

function health(by: "name" | "id", wanted: string, { query }: ConsulRequest): NodeCommand {
  if (wanted === "") throw new ConsulError(400, `Missing service ${by}`);
  const reportsOn = ({ id, name }: Service): boolean =>
    by === "id" ? id === wanted : name.toLowerCase() === wanted.toLowerCase();
  return {
    reportsOn,
    run: (local) => ({
      kind: "answer",
      ...localHealth({ ...local, services: local.services.filter(reportsOn) }, by, wanted, query),
    }),
  };
}

/** Clients send `default` if their user has named no namespace. */
function inNamespace(named: string | undefined, command: NodeCommand): NodeCommand {
  return {
    ...command,
    run(local) {
      if ([undefined, "default", local.namespace].includes(named)) return command.run(local);
      const advice = "Name it in ?ns at an edge, or start an agent with --namespace";
      throw new ConsulError(400, `The field Namespace differs from the namespace ${local.namespace}. ${advice}.`);
    },
  };
}

/** Registering again keeps the status of existing checks, so that a healthy service stays in traffic. */
function register({ body, query }: ConsulRequest): NodeCommand {
  const { service, namespace } = parseService(body);
  const replacesChecks = booleanParameter(query, "replace-existing-checks");
  return inNamespace(namespace, {
    serviceId: service.id,
    run({ services }) {
      const existing = services.find(({ id }) => id === service.id)?.checks ?? [];
      const checks = service.checks.map((check) => {
        const { status, output } = existing.find(({ id }) => id === check.id) ?? check;
        return { ...check, status, output };
      });
      const kept = existing.filter(({ type }) => !replacesChecks || type === "maintenance");
      return save(checks.reduce(withCheck, { ...service, checks: kept }));
    },
  });
}

function deregister(serviceId: string): NodeCommand {
  if (serviceId === "") throw new ConsulError(400, "Missing service ID");
  return { serviceId, run: () => ({ kind: "remove", serviceId }) };
}

/** Null if the maintenance ends. */
function maintenanceReason(query: URLSearchParams): string | null {
  if (!query.get("enable")) throw new ConsulError(400, "Missing value for enable");
  return booleanParameter(query, "enable") ? query.get("reason") || "No reason was given." : null;
}

function maintain(serviceId: string, { query }: ConsulRequest): NodeCommand {
  const reason = maintenanceReason(query);
  const check: Check = {
    id: `_service_maintenance:${serviceId}`,
    name: "Service Maintenance Mode",
    type: "maintenance",
    status: "critical",
    notes: reason ?? "",
    output: "",
  };
  return onService(serviceId, (service) =>
    save(reason === null ? withoutCheck(service, check.id) : withCheck(service, check)),
  );
}

function update(checkId: string, status: Status, output: string): NodeCommand {
  return onCheck(checkId, (service, check) => {
    if (check.type !== "ttl") throw new ConsulError(400, `Check "${checkId}" has no TTL, so its status cannot be set`);
    const updated = { ...check, status, output: output.slice(0, MAX_OUTPUT_CHARS) };
    return { kind: "save", service: withCheck(service, updated), renewed: checkId };
  });
}

function save(service: Service): NodeEffect {
  if (service.checks.filter(({ type }) => type !== "maintenance").length <= MAX_CHECKS)
    return { kind: "save", service };
  throw new ConsulError(400, `A service may have ${MAX_CHECKS} checks`);
}

function onService(serviceId: string, effect: (service: Service) => NodeEffect): NodeCommand {
  return {
    serviceId,
    run({ services, node }) {
      const service = services.find(({ id }) => id === serviceId);
      if (service) return effect(service);
      throw new ConsulError(404, `Unknown service ID "${serviceId}" on node ${node.name}`);
    },
  };
}

function onCheck(checkId: string, effect: (service: Service, check: Check) => NodeEffect): NodeCommand {
  return {
    checkId,
    run({ services, node }) {
      for (const service of services) {
        const check = service.checks.find(({ id }) => id === checkId);
        if (check) return effect(service, check);
      }
      throw new ConsulError(404, `Unknown check ID "${checkId}" on node ${node.name}`);
    },
  };
}

type Health = keyof typeof STATUS_CODES;

/**
 * `agent/health/service`. Load balancers read only its status code. The answer for a name lists all its instances. The
 * answer for an id is one object.
 */
function localHealth(local: LocalNode, by: "name" | "id", wanted: string, query: URLSearchParams): ConsulAnswer {
  const { services } = local;
  const checksOf = ({ checks }: Service): Check[] => [...checks, ...local.nodeChecks];
  const health = worstOf(services.flatMap(checksOf));
  const status = services.length === 0 ? 404 : STATUS_CODES[health];
  if (query.get("format")?.toLowerCase() === "text") {
    const text = services.length === 0 ? `This node has no service with the ${by} ${wanted}` : health;
    return { status, body: new TextEncoder().encode(text) };
  }
  const rows = services.map((service) => ({
    AggregatedStatus: worstOf(checksOf(service)),
    Service: serviceView(service),
    Checks: [
      ...service.checks.map((check) => checkView(local.node, check, service, 0)),
      ...local.nodeChecks.map((check) => checkView(local.node, check, null, 0)),
    ],
  }));
  return { status, body: by === "id" ? (rows[0] ?? MISSING) : rows };
}

function worstOf(checks: readonly Check[]): Health {
  const found = checks.map(({ type, status }) => (type === "maintenance" ? type : status));
  return (Object.keys(STATUS_CODES) as Health[]).find((health) => found.includes(health)) ?? "passing";
}
