/** Names the namespaces that have what a command has not found in its own. */
import type { Command } from "commander";
import { DEFAULT_NAMESPACE } from "../../hub-core/base/types.ts";
import { problemIn, segment, type Target } from "../base/api.ts";
import { messageOf } from "../base/errors.ts";
import { lookUp } from "./commands/look-up.ts";
import { progress } from "./output.ts";
import { firstOf } from "./table.ts";
import { lastTarget } from "./target.ts";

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
  await nameOtherNamespaces(target, namespace ?? DEFAULT_NAMESPACE, typeof service === "string" ? service : undefined);
}

/** Looks for the service, or without one for any sites file. A failed look-up prints nothing. */
export async function nameOtherNamespaces(target: Target, own: string, service?: string): Promise<void> {
  const found = await namespacesWith(target, service).catch((): string[] => []);
  const [first] = found;
  if (first === undefined || found.includes(own)) return;
  const subject = service === undefined ? "A sites file is applied" : `${service} exists`;
  const where = `${found.length === 1 ? "namespace" : "namespaces"} ${firstOf(found, MOST_NAMED, "").join(", ")}`;
  progress(`${subject} in the ${where}, and this command used ${own}. If you mean that, give --namespace ${first}`);
}

async function namespacesWith(target: Target, name: string | undefined): Promise<string[]> {
  let holders: readonly { readonly namespace: string }[];
  if (name === undefined) {
    const list = await lookUp(target, ({ api }) => api.sites.$get({ query: { clusters: "count" } }));
    holders = list ? [...list.sites, ...list.services] : [];
  } else {
    const param = { name: segment(name.trim()) };
    holders = (await lookUp(target, ({ api }) => api.services[":name"].$get({ param })))?.offered_by ?? [];
  }
  return [...new Set(holders.map(({ namespace }) => namespace))].sort();
}
