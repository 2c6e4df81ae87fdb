/** The sites file, which declares the sites, services and clusters of one namespace. */

import type { z } from "zod";
import type { Parsed } from "../../base/config/config-error.ts";
import { clusterContradictions } from "../../base/config/keys/cluster.ts";
import { fileSchemaOf, fromFile } from "../../base/config/keys/file-form.ts";
import { type Contradiction, readFile } from "../../base/config/read-file.ts";
import type { Environment } from "../../base/config/variables.ts";
import { authoritiesSchema, certificatesIn } from "../declaration/authorities.ts";
import { declarationContradictions } from "../declaration/contradictions.ts";
import type { Declaration } from "../declaration/declaration.ts";
import { pageContradictions } from "../declaration/declaration-schema.ts";
import { hasRecords, isInZone } from "../declaration/dns.ts";
import { TOP_LEVEL } from "../declaration/keys.ts";
import { undeliverable } from "../declaration/receivers.ts";
import { type WrittenCluster, withoutTunnel, withPosition } from "./cluster-description.ts";

/** The parts of a file that are examined as they are written. */
interface Input {
  readonly namespace?: string;
  readonly sites?: unknown;
  readonly notifications?: unknown;
  readonly services?: readonly {
    name: string;
    ca?: string;
    ca_file?: string;
    check?: unknown;
    clusters?: readonly WrittenCluster[];
  }[];
  readonly pages?: Declaration["pages"];
}

export const sitesFileSchema = fileSchemaOf(TOP_LEVEL) as z.ZodType<Input>;

export interface SitesFile {
  readonly declaration: Declaration;
  readonly warnings: readonly string[];
  /** The file mentions neither sites nor services, so its author does not mean to remove any. */
  readonly hasOnlyReceivers: boolean;
}

export type Page = { readonly ok: true; readonly text: string } | { readonly ok: false; readonly reason: string };

interface Options {
  /** A caller that sets this must not remove anything but receivers if the result has `hasOnlyReceivers`. */
  readonly acceptsOnlyReceivers?: boolean;
  /** The namespace of the other commands in the user's folder. Unless it is the default, the file must name its own. */
  readonly folderNamespace?: string | undefined;
}

/** `readPage` returns the text of a file that `when_down.page` or `ca_file` names. It is called once for each name. */
export function parseSitesFile(
  text: string,
  env: Environment,
  readPage: (name: string) => Page,
  options: Options = {},
): Parsed<SitesFile> {
  const files = new Map<string, Page>();
  const pageNamed = (name: string): Page => files.getOrInsertComputed(name, () => readPage(name));
  const read = readFile(text, env, "sites", sitesFileSchema, [], (input) => contradictions(input, pageNamed, options));
  if (!read.ok) return read;
  const declaration = declarationOf(read.value, pageNamed);
  const hasOnlyReceivers = lacksServices(read.value);
  return { ok: true, value: { declaration, warnings: warnings(read.value, declaration), hasOnlyReceivers } };
}

function lacksServices({ sites, services }: Input): boolean {
  return sites === undefined && services === undefined;
}

function declarationOf(input: Input, pageNamed: (name: string) => Page): Declaration {
  const withAuthorities = input.services?.map((service) => {
    const file = service.ca_file === undefined ? null : pageNamed(service.ca_file);
    return file?.ok ? { ...service, ca: certificatesIn(file.text) } : service;
  });
  const declaration = fromFile(TOP_LEVEL, { ...input, services: withAuthorities });
  const { sites, services, pages } = declaration;
  const used = new Set(sites.flatMap(({ when_down }) => when_down?.page ?? []));
  const htmlOf = (name: string): string => {
    if (Object.hasOwn(pages, name)) return pages[name] ?? "";
    const page = pageNamed(name);
    // git may check a file out with other line ends, which is no change.
    return page.ok ? page.text.replaceAll("\r\n", "\n") : "";
  };
  return {
    ...declaration,
    services: services.map((service) => ({ ...service, clusters: service.clusters.map(withPosition) })),
    pages: Object.fromEntries([...used].map((name) => [name, htmlOf(name)])),
  };
}

function contradictions(input: Input, pageNamed: (name: string) => Page, options: Options): Contradiction[] {
  const declaration = declarationOf(input, pageNamed);
  const found = [...declarationContradictions(declaration), ...undeliverable(declaration)];
  const { folderNamespace = declaration.namespace } = options;
  // An apply replaces a whole namespace, and the file may have been applied to either.
  if (input.namespace === undefined && folderNamespace !== declaration.namespace) {
    const message = `the file names no namespace, and this folder uses ${folderNamespace}. Write namespace: ${folderNamespace} into it. If you have applied it before, write namespace: ${declaration.namespace}`;
    found.push({ path: [], expected: "a namespace", message });
  }
  // A file that was cut off must not remove a site.
  if (lacksServices(input) && !(options.acceptsOnlyReceivers && input.notifications !== undefined)) {
    const message =
      "the file declares no sites and no services. To remove everything from the namespace, write services: []";
    found.push({ path: [], expected: "sites and services", message });
  }
  for (const [i, { clusters = [], ca, ca_file }] of (input.services ?? []).entries()) {
    const fault = ca_file && (ca ? "use either ca_file or ca" : authoritiesFault(ca_file, pageNamed(ca_file)));
    if (fault)
      found.push({ path: ["services", i, "ca_file"], expected: "a file with certificates in PEM", message: fault });
    for (const [j, cluster] of clusters.entries()) {
      const at = ["services", i, "clusters", j];
      found.push(...clusterContradictions(cluster, at), ...withoutTunnel(cluster, at));
      if ((cluster.namespace ?? declaration.namespace) === declaration.namespace) continue;
      const message = `this file declares the namespace ${declaration.namespace}: move ${cluster.id} to the file of ${cluster.namespace}`;
      found.push({ path: [...at, "namespace"], expected: declaration.namespace, message });
    }
  }
  // A file that cannot be read counts as empty, and the reason replaces that message.
  for (const wrong of pageContradictions(declaration)) {
    const name = declaration.sites[Number(wrong.path[1])]?.when_down?.page ?? "";
    const page = Object.hasOwn(input.pages ?? {}, name) ? null : pageNamed(name);
    found.push(page?.ok === false ? { ...wrong, message: page.reason } : wrong);
  }
  return found;
}

function authoritiesFault(name: string, file: Page): string | undefined {
  if (!file.ok) return file.reason;
  const certificates = certificatesIn(file.text);
  if (certificates === "") return `${name} has no certificate in PEM, which begins with -----BEGIN CERTIFICATE-----`;
  const [issue] = authoritiesSchema.safeParse(certificates).error?.issues ?? [];
  return issue && `${name} may have ${issue.message}`;
}

/** One warning for each kind of problem, however many clusters have it. */
function warnings({ services = [] }: Input, declaration: Declaration): string[] {
  const all = services.flatMap(({ check, clusters = [] }) => clusters.map((cluster) => ({ check, ...cluster })));
  const { dns, sites } = declaration;
  const about = (named: readonly string[], text: string): string[] =>
    named.length === 0
      ? []
      : [`${named.slice(0, 3).join(", ")}${named.length > 3 ? ` and ${named.length - 3} more` : ""}: ${text}`];
  return [
    ...about(
      all.filter(({ check }) => check === undefined).map(({ id }) => id),
      "without a check, a failure is noticed only when a request fails. Give the service one, such as check: /health",
    ),
    ...about(
      all.filter(({ ttl, deregister_after }) => ttl !== undefined || deregister_after).map(({ id }) => id),
      "ttl and deregister_after have no effect, because declared clusters need no heartbeat and never expire",
    ),
    ...about(
      services.filter(({ check, clusters = [] }) => check && clusters.length === 0).map(({ name }) => name),
      "the check has no effect, because it applies only to clusters in this file. Agents bring their own",
    ),
    ...about(
      sites.flatMap(({ hosts }) => hosts).filter((host) => dns && hasRecords(host) && !isInZone(host, dns)),
      `a host outside dns.zone gets no DNS failover. ${dns?.provider === "rfc2136" ? "Give its zone another sites file and namespace" : "Remove dns.zone"}`,
    ),
    ...about(caseTwins(declaration), "these names differ only in letter case, so they mean different things"),
  ];
}

function caseTwins({ services, notifications = [] }: Declaration): string[] {
  const clusters = services.flatMap((service) => service.clusters);
  const kinds: string[][] = [
    services.map(({ name }) => name),
    notifications.map(({ name }) => name),
    clusters.map(({ id }) => id),
    clusters.flatMap(({ region }) => region ?? []),
    clusters.flatMap(({ version }) => version ?? []),
    clusters.flatMap(({ tags }) => tags ?? []),
  ];
  return kinds.flatMap((names) => {
    const seen = new Map<string, string>();
    return [...new Set(names)].flatMap((name) => {
      const twin = seen.get(name.toLowerCase());
      seen.set(name.toLowerCase(), name);
      return twin === undefined ? [] : [`${twin} and ${name}`];
    });
  });
}
