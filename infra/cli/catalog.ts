/** Lists names from the catalog and resolves what the user typed to one of them. */

import type { Cluster, ServicePage } from "../../client/answers.ts";
import type { BodyOf, EdgeApi } from "../../client/typed.ts";
import { describeMissing } from "../../hub-core/base/missing-records.ts";
import type { Listing, Problem } from "../../hub-core/base/problem.ts";
import { type ApiCall, allPages, call, callOk, type InputOf, problemError, segment, type Target } from "../base/api.ts";
import { CommandError, EXIT, usageError } from "../base/errors.ts";
import { progress, withProgress } from "./output.ts";
import { knownName, suggestion } from "./parse-name.ts";
import { mpregLine } from "./shell.ts";

export type Noun = "cluster" | "service" | "hub" | "region";

export async function allClusters(
  target: Target,
  filter: InputOf<EdgeApi["api"]["clusters"]["$get"]>["query"] = {},
): Promise<Cluster[]> {
  let count = 0;
  const reading = allPages(async (page) => {
    const read = await callOk(target, ({ api }) => api.clusters.$get({ query: { ...filter, ...page } }));
    count += read.clusters.length;
    return read;
  });
  const pages = await withProgress(() => `${count} clusters read`, reading);
  warnIfPartial(pages);
  return pages.flatMap(({ clusters }) => clusters);
}

export async function allServices(target: Target): Promise<ServicePage["services"]> {
  const pages = await allPages((query) => callOk(target, ({ api }) => api.services.$get({ query })));
  warnIfPartial(pages);
  return pages.flatMap(({ services }) => services);
}

export function warnIfPartial(pages: readonly { readonly synced?: boolean | undefined }[]): void {
  const missing = (pages as readonly Listing[]).find((page) => page.missing_hubs)?.missing_hubs;
  if (missing) progress(`This answer may be incomplete. ${describeMissing(missing)}`);
  else if (pages.some(({ synced }) => synced === false))
    progress("the hubs have just started, so their list may be incomplete");
}

export async function namesOf(target: Target, noun: Noun): Promise<string[]> {
  if (noun === "cluster") return (await allClusters(target)).map((one) => one.cluster_id);
  if (noun === "service") return (await allServices(target)).map((one) => one.name);
  const { hubs } = await callOk(target, ({ api }) => api.registry.status.$get());
  return [...new Set(hubs.map((hub) => (noun === "hub" ? hub.hub_id : hub.region)))].sort();
}

/** The name as the catalog spells it. Throws with the most similar name if the catalog has none that matches. */
export async function nameOf(target: Target, noun: Noun, typed: string, stateDir: string): Promise<string> {
  const known = await namesOf(target, noun);
  const name = knownName(typed, known);
  if (name !== undefined) return name;
  const detail = `no ${noun} ${typed}${suggestion(typed, known)}: ${mpregLine(`${noun}s`, stateDir)} lists them`;
  throw new CommandError(detail, EXIT.failed, { status: 404, code: `${noun}_unknown`, detail } satisfies Problem);
}

/**
 * Fetches a cluster or service by name. It searches for other spellings only if the exact name is unknown, because
 * listing a large catalog takes many requests.
 */
export async function recordOf<R>(
  target: Target,
  noun: "cluster" | "service",
  typed: string,
  stateDir: string,
  read: (name: string) => ApiCall<R>,
): Promise<BodyOf<R>> {
  // Reject "", "." and "..", because the URL would then address the list or its parent.
  if (/^\.{0,2}$/.test(typed)) throw usageError(`expected the name of a ${noun}, not "${typed}"`);
  const answer = await call(target, read(segment(typed)));
  if (answer.ok) return answer.body;
  if (answer.status !== 404 && answer.status !== 400) throw problemError(answer);
  return callOk(target, read(segment(await nameOf(target, noun, typed, stateDir))));
}
