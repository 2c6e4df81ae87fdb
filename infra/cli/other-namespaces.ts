/** Names the namespaces that have what a command has not found in its own, or else a service with a similar name. */
import type { Command } from "commander";
import { DEFAULT_NAMESPACE } from "../../hub-core/base/types.ts";
import { hostName } from "../../hub-core/services/declaration/hosts.ts";
import { problemIn, segment, type Target } from "../base/api.ts";
import { messageOf } from "../base/errors.ts";
import { lookUp, similarService } from "./commands/look-up.ts";
import { progress } from "./output.ts";
import { firstOf } from "./table.ts";
import { lastTarget } from "./target.ts";

interface Sought {
  readonly service?: string | undefined;
  /** A host whose DNS records the hubs keep. */
  readonly host?: string | undefined;
}

const MOST_NAMED = 5;

/** For the failure of a command that works in one namespace. */
export async function explainMiss(error: unknown, command: Command): Promise<void> {
  const { status, code } = problemIn(error);
  const target = lastTarget();
  if (!target || (status !== 404 && code !== "no_eligible_cluster")) return;
  // The command has already given this advice.
  if (messageOf(error).includes("--namespace ")) return;
  const options = command.opts<{ readonly namespace?: string; readonly service?: unknown }>();
  const service = command.registeredArguments[0]?.name() === "service" ? command.args[0] : options.service;
  // Without a name, the edge may have taken the namespace from the token.
  const namespace = options.namespace ?? /in the namespace ([\w:@-]+(\.[\w:@-]+)*)/.exec(messageOf(error))?.[1];
  const host = code === "dns_host_unknown" ? command.args[0] : undefined;
  const sought = { host, service: typeof service === "string" ? service : undefined };
  await nameOtherNamespaces(target, namespace ?? DEFAULT_NAMESPACE, sought);
}

/** Without a service or a host, it looks for any sites file. A failed look-up prints nothing. */
export async function nameOtherNamespaces(target: Target, own: string, sought: Sought = {}): Promise<void> {
  const found = await namespacesWith(target, sought).catch((): string[] => []);
  const [first] = found;
  if (first === undefined && sought.service !== undefined) {
    const hint = await similarService(target, sought.service);
    if (hint) progress(`${sought.service} exists in no namespace${hint}`);
  }
  if (first === undefined || found.includes(own)) return;
  const name = sought.host ?? sought.service;
  const subject = name === undefined ? "A sites file is applied" : `${name} exists`;
  const where = `${found.length === 1 ? "namespace" : "namespaces"} ${firstOf(found, MOST_NAMED, "").join(", ")}`;
  progress(`${subject} in the ${where}, and this command used ${own}. If you mean that, give --namespace ${first}`);
}

async function namespacesWith(target: Target, { service, host }: Sought): Promise<string[]> {
  let holders: readonly { readonly namespace: string }[];
  if (host !== undefined) {
    const list = await lookUp(target, ({ api }) => api["dns-records"].$get({ query: {} }));
    holders = list?.hosts.filter((each) => each.host === hostName(host)) ?? [];
  } else if (service === undefined) {
    const list = await lookUp(target, ({ api }) => api.sites.$get({ query: { clusters: "count" } }));
    holders = list ? [...list.sites, ...list.services] : [];
  } else {
    const param = { name: segment(service.trim()) };
    holders = (await lookUp(target, ({ api }) => api.services[":name"].$get({ param })))?.offered_by ?? [];
  }
  return [...new Set(holders.map(({ namespace }) => namespace))].sort();
}
