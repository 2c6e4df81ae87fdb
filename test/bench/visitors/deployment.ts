/** The files and registrations of a user who follows the guides. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { buildSync } from "esbuild";
import { type Document, parseDocument } from "yaml";
import type { Coordinates } from "../../../hub-core/base/types.ts";
import { BUILD } from "../bill/build.ts";
import type { Caller } from "./situations.ts";

export interface Binding {
  readonly binding: string;
  readonly service: string;
  readonly entrypoint: string;
  readonly props: object;
}

export interface UserWorker {
  readonly name: string;
  readonly source: string;
  readonly services: readonly Binding[];
}

export const FLAG = "/api/state/shop/flags/closed";
const EXAMPLE = join(BUILD, "examples/worker");
const { name, main, services } = JSON.parse(readFileSync(join(EXAMPLE, "wrangler.jsonc"), "utf8"));
export const README_WORKER: UserWorker = { name, services, source: readFileSync(join(EXAMPLE, main), "utf8") };

export const usesToken = (caller: Caller): boolean => caller === "http" || caller === "routes";

/** Returns the file of the caller's guide, with the subdomain that the guide asks for. */
export function federationFile(caller: Caller, freshness?: string): Document {
  const path = usesToken(caller) ? "infra/topologies/three-regions.yaml" : "examples/worker/mpreg-federation.yaml";
  const file = parseDocument(readFileSync(join(BUILD, path), "utf8"));
  const key = ["proxy", "edge_freshness"];
  file.setIn(["federation", "workers_subdomain"], "acme");
  if (freshness) file.setIn(key, freshness);
  if (freshness === "none") file.deleteIn(key);
  if (caller === "site" && file.hasIn(key)) file.setIn(["proxy", "site_freshness"], file.getIn(key));
  return file;
}

export function registrationOf(
  { id, place: { latitude, longitude } }: { readonly id: string; readonly place: Coordinates },
  url: string,
  namespace = "shop",
  names: readonly string[] = ["checkout"],
  offer: object = {},
): object {
  return {
    cluster_id: id,
    namespace,
    coordinates: { latitude, longitude },
    services: names.map((name) => ({ name, ...offer })),
    endpoints: [{ url }],
    health_check: { url: `${url}/health` },
  };
}

/** In the format `iife`, the exports are in the variable `worker`. */
export function bundleOf({ source }: UserWorker, format: "iife" | "esm"): string {
  const { outputFiles } = buildSync({
    stdin: { contents: source, loader: "ts", resolveDir: EXAMPLE },
    alias: { "mpreg/worker": join(BUILD, "client/worker.ts") },
    external: ["cloudflare:workers"],
    supported: { "dynamic-import": false },
    bundle: true,
    format,
    globalName: "worker",
    write: false,
  });
  return outputFiles[0]?.text as string;
}
