/** The description of a cluster. It is the same in the sites file, the agent's file and the file of `mpreg register`. */
import type { z } from "zod";
import { placeNamed } from "../../base/config/keys/cluster.ts";
import { fileSchemaOf, fromFile } from "../../base/config/keys/file-form.ts";
import type { Contradiction } from "../../base/config/read-file.ts";
import type { Path } from "../../base/config/schema-walk.ts";
import type { DeclaredCluster } from "../declaration/declaration.ts";
import { CLUSTER } from "../declaration/keys.ts";

/** The keys that are read as they are written. The others need `clusterOf`. */
type Direct = "id" | "place" | "coordinates" | "capacity" | "ttl" | "deregister_after" | "namespace" | "tunnel";
type Shape = { [N in Direct]: (typeof CLUSTER)[N]["schema"] } & { check: z.ZodOptional<z.ZodUnknown> };

export const clusterSchema = fileSchemaOf(CLUSTER) as z.ZodObject<Shape, z.core.$strict>;
export type WrittenCluster = z.output<typeof clusterSchema>;

/** Returns `clusterSchema` with other descriptions for some of its keys. */
export function clusterSchemaWith(meanings: Partial<Record<keyof typeof CLUSTER, string>>): typeof clusterSchema {
  const shape: Record<string, z.ZodType> = clusterSchema.shape;
  const described = Object.entries(meanings).map(([name, meaning]) => [name, shape[name]?.describe(meaning)]);
  return clusterSchema.extend(Object.fromEntries(described)) as typeof clusterSchema;
}

/** Leaves out `ttl`, `deregister_after`, `namespace` and `tunnel`, whose meaning depends on the file. */
export function clusterOf(written: WrittenCluster): DeclaredCluster {
  return withPosition(fromFile(CLUSTER, written));
}

export function withPosition(cluster: DeclaredCluster): DeclaredCluster {
  const place = cluster.place === undefined ? undefined : placeNamed(cluster.place);
  return place ? { ...cluster, coordinates: { ...place.coordinates } } : cluster;
}

/** For the files that no agent reads. */
export function withoutTunnel({ tunnel }: WrittenCluster, at: Path): Contradiction[] {
  const message =
    "only an agent can carry a tunnel: describe this cluster in a cluster file, and run mpreg agent with it";
  return tunnel ? [{ path: [...at, "tunnel"], expected: "a cluster without tunnel", message }] : [];
}
