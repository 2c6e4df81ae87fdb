/**
 * Chooses the KV namespaces in which the edges and the site script store their copies of the catalog.
 *
 * For a binding without an id, wrangler keeps the deployed script's namespace, or else creates one without a
 * jurisdiction. A jurisdiction cannot be added later, so MPREG creates such a namespace before the upload.
 */
import { readFile, writeFile } from "node:fs/promises";
import { parse, stringify } from "smol-toml";
import {
  type Federation,
  type FederationRegion,
  type Jurisdiction,
  scriptOf,
  sharedScriptOf,
} from "../../hub-core/base/config/index.ts";
import { type Account, bindingsOf, mayCreate, PERMISSIONS } from "./account.ts";
import { FORBIDDEN, unless } from "./cloudflare-api.ts";

export interface Namespace {
  readonly id: string;
  readonly title: string;
  readonly jurisdiction?: string | null;
}

/** A script that stores a copy, and where it may do so. */
export interface CopyOwner {
  readonly script: string;
  readonly binding: "EDGE_COPY" | "SITE_COPY";
  readonly jurisdiction: Jurisdiction | null;
}

/** An entry of `kv_namespaces` in a wrangler file. */
export type KvBinding = { readonly binding: string; readonly id?: string };

export interface CopyChoice {
  /** `keep` leaves the wrangler file's binding as it is, `omit` removes it, and the others give it an id. */
  readonly action: "keep" | "omit" | "create" | { readonly bind: string };
  readonly warning: string | null;
}

/** Durable Objects also have `fedramp-high`. */
const KV_JURISDICTIONS: readonly Jurisdiction[] = ["eu", "us", "fedramp"];

export function kvCanStoreIn(jurisdiction: Jurisdiction | null): boolean {
  return jurisdiction === null || KV_JURISDICTIONS.includes(jurisdiction);
}

export function edgeOwner({ id, jurisdiction }: Pick<FederationRegion, "id" | "jurisdiction">): CopyOwner {
  return { script: scriptOf(id), binding: "EDGE_COPY", jurisdiction };
}

/**
 * The site script belongs to no region, and every region stores the catalog. So its copy may be wherever one of them
 * is, which is anywhere unless all have a jurisdiction.
 */
export function siteOwner({ name, regions }: Pick<Federation, "name" | "regions">): CopyOwner {
  const all = regions.map(({ jurisdiction }) => jurisdiction);
  const jurisdiction = all.includes(null) ? null : (all.find(kvCanStoreIn) ?? all[0] ?? null);
  return { script: sharedScriptOf("sites", name), binding: "SITE_COPY", jurisdiction };
}

/** The title that wrangler would choose. */
function titleOf({ script, binding }: Omit<CopyOwner, "jurisdiction">): string {
  return `${script}-${binding.toLowerCase().replace("_", "-")}`;
}

/**
 * Whether the namespace is the owner's by its title. The title ends with the jurisdiction if the user has replaced a
 * namespace that was elsewhere. A namespace outlives its script, a failed first upload, and a rollback.
 */
export function isCopyOf(owner: Omit<CopyOwner, "jurisdiction">, { title }: Namespace): boolean {
  return ["", ...KV_JURISDICTIONS.map((each) => `-${each}`)].some((ending) => title === titleOf(owner) + ending);
}

export function namespacesOf({ api, path }: Account): Promise<Namespace[]> {
  return api.list<Namespace>(`${path}/storage/kv/namespaces`);
}

/** Changes nothing in the account. `declaredId` is the id that the wrangler file gives the binding. */
export async function chooseCopy(account: Account, owner: CopyOwner, declaredId?: string): Promise<CopyChoice> {
  const { script, binding, jurisdiction } = owner;
  const deployed = (await unless(FORBIDDEN, bindingsOf(account, script)))?.find(({ name }) => name === binding);
  const all = await unless(FORBIDDEN, namespacesOf(account));
  const withId = (wanted: string | undefined): Namespace | undefined => all?.find(({ id }) => id === wanted);
  // `mpreg destroy` deletes a namespace, but not its id in the wrangler file.
  const isStale = declaredId !== undefined && all !== null && !withId(declaredId);
  const current = isStale ? undefined : (declaredId ?? deployed?.namespace_id);
  if (current !== undefined && all === null) return { action: "keep", warning: null };

  const own = all?.filter((each) => isCopyOf(owner, each)) ?? [];
  const inUse = withId(isStale ? deployed?.namespace_id : current);
  const chosen = [inUse, ...own].find((each) => each && isWithin(owner, each)) ?? inUse ?? own[0];
  if (chosen)
    return { action: chosen.id === current ? "keep" : { bind: chosen.id }, warning: elsewhere(owner, chosen) };

  const without = `${script} will store no copy of the catalog, so its new isolates cannot route while all hubs are down`;
  if (!kvCanStoreIn(jurisdiction)) return { action: "omit", warning: `${without}. KV does not offer ${jurisdiction}` };
  // A region works without the namespace, so a token without this permission still deploys.
  if (!(await mayCreate(account, `${account.path}/storage/kv/namespaces`)))
    return { action: "omit", warning: `${without}. Give the token ${PERMISSIONS.storage} before the next upload` };
  return { action: jurisdiction === null && !isStale && !deployed ? "keep" : "create", warning: null };
}

function isWithin({ jurisdiction }: CopyOwner, namespace: Namespace): boolean {
  return jurisdiction === null || namespace.jurisdiction === jurisdiction;
}

function elsewhere(owner: CopyOwner, namespace: Namespace): string | null {
  if (isWithin(owner, namespace)) return null;
  const { script, jurisdiction } = owner;
  const place = namespace.jurisdiction ? `is in the jurisdiction ${namespace.jurisdiction}` : "has no jurisdiction";
  const remedy = kvCanStoreIn(jurisdiction)
    ? `To replace it, run npx wrangler kv namespace create ${titleOf(owner)}-${jurisdiction} --jurisdiction ${jurisdiction}. Delete the old one after the next upload`
    : `KV does not offer ${jurisdiction}. To store no copy, delete the namespace and upload again`;
  return `the KV namespace ${namespace.title} ${place}, so ${script} may store the catalog outside ${jurisdiction}. ${remedy}`;
}

/** Carries out a choice, and returns `declared` with the chosen binding. */
export async function bindCopy(
  { api, path }: Account,
  owner: CopyOwner,
  { action }: CopyChoice,
  declared: readonly KvBinding[],
): Promise<KvBinding[]> {
  const { binding, jurisdiction } = owner;
  const others = declared.filter((each) => each.binding !== binding);
  if (action === "omit") return others;
  if (action === "keep") return others.length < declared.length ? [...declared] : [...others, { binding }];
  if (action !== "create") return [...others, { binding, id: action.bind }];
  const wanted = { title: titleOf(owner), ...(jurisdiction && { jurisdiction }) };
  return [...others, { binding, id: (await api.call<Namespace>("POST", `${path}/storage/kv/namespaces`, wanted)).id }];
}

/** The part of a wrangler file that binds namespaces. */
export interface KvSettings {
  readonly env?: Record<string, { readonly name?: string; kv_namespaces?: readonly KvBinding[] } | undefined>;
}

export function declaredCopy({ env }: KvSettings, region: string): KvBinding | undefined {
  return env?.[region]?.kv_namespaces?.find(({ binding }) => binding === "EDGE_COPY");
}

/**
 * Chooses the regions' namespaces, and changes nothing yet. The returned function creates those that wrangler must not
 * create, and edits the wrangler file `config`.
 */
export async function planEdgeCopies(
  account: Account,
  config: string,
  regions: readonly FederationRegion[],
  warn: (line: string) => void,
): Promise<() => Promise<void>> {
  const read = async (): Promise<KvSettings> => parse(await readFile(config, "utf8"));
  const choices = new Map<FederationRegion, CopyChoice>();
  for (const region of regions) {
    const choice = await chooseCopy(account, edgeOwner(region), declaredCopy(await read(), region.id)?.id);
    if (choice.warning) warn(`warning: ${choice.warning}`);
    choices.set(region, choice);
  }
  return async () => {
    const settings = await read();
    const before = stringify(settings);
    for (const [region, choice] of choices) {
      const own = settings.env?.[region.id];
      if (own) own.kv_namespaces = await bindCopy(account, edgeOwner(region), choice, own.kv_namespaces ?? []);
    }
    if (stringify(settings) !== before) await writeFile(config, stringify(settings));
  };
}

/** Describes the existing namespaces that are outside their scripts' jurisdictions. It only reads. */
export async function copiesElsewhere(account: Account, federation: Federation): Promise<string[]> {
  const all = await namespacesOf(account);
  const owners = [...federation.regions.map(edgeOwner), siteOwner(federation)];
  const lines: string[] = [];
  for (const owner of owners.filter(({ jurisdiction }) => jurisdiction !== null)) {
    const bound = (await bindingsOf(account, owner.script))?.find(({ name }) => name === owner.binding)?.namespace_id;
    const own = all.filter((each) => each.id === bound || isCopyOf(owner, each));
    const isReplaced = own.some((each) => isWithin(owner, each));
    for (const namespace of own.filter((each) => !isWithin(owner, each)))
      lines.push(
        isReplaced
          ? `the KV namespace ${namespace.title} is outside ${owner.jurisdiction}, and has a replacement. Delete it${namespace.id === bound ? ` after the next upload of ${owner.script}` : ""}`
          : (elsewhere(owner, namespace) as string),
      );
  }
  return lines;
}
