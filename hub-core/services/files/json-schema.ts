/** JSON Schemas of the configuration files, for completion and validation in editors. */
import { z } from "zod";
import { federationFileSchema } from "../../base/config/federation-file.ts";
import type { FileKind } from "../../base/config/file-kind.ts";
import { withoutLinks } from "../../base/config/keys/key.ts";
import { nodeFileSchema } from "../../base/config/node-file.ts";
import { EXTENSION_KEY } from "../../base/config/yaml-structure.ts";
import { clusterFileSchema } from "./cluster-file.ts";
import { sitesFileSchema } from "./sites-file.ts";

const SCHEMAS: Readonly<Record<FileKind, z.ZodType>> = {
  node: nodeFileSchema,
  federation: federationFileSchema,
  cluster: clusterFileSchema,
  sites: sitesFileSchema,
};

export const FILE_KINDS = Object.keys(SCHEMAS) as FileKind[];

/** Returns the JSON Schema of a file kind. It accepts more than the parser, because it cannot express every rule. */
export function jsonSchemaOf(kind: FileKind): object {
  const schema = z.toJSONSchema(SCHEMAS[kind], {
    io: "input",
    unrepresentable: "any",
    override: ({ jsonSchema }) => {
      if (jsonSchema.description) jsonSchema.description = withoutLinks(jsonSchema.description);
    },
  });
  return { ...schema, patternProperties: { [EXTENSION_KEY.source]: {} } };
}
