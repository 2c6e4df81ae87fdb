/** Reads the file of `mpreg plan --like`, which is any that `mpreg agent` or `mpreg register` accepts. */
import { type Federation, formatError } from "../../../../hub-core/base/config/index.ts";
import { parseClusterFile } from "../../../../hub-core/services/files/cluster-file.ts";
import { type ClusterShape, shapeOf } from "../../../../hub-core/services/files/cluster-shape.ts";
import { readRegistration } from "../../../../hub-core/services/files/registration-file.ts";
import { usageError } from "../../../base/errors.ts";
import { readText } from "../../../base/runtime/files.ts";

export async function shapeIn(file: string, federation: Federation): Promise<ClusterShape> {
  const shape = shapeOf(await registrationIn(file), federation, Date.now());
  if (Array.isArray(shape)) throw usageError(shape.map((reason) => `${file}: ${reason}`).join("\n"));
  return shape;
}

async function registrationIn(file: string): Promise<unknown> {
  const text = await readText(file);
  // An agent's file usually takes its token from this variable, and a plan needs no token.
  const env = { MPREG_TOKEN: "unused", ...process.env };
  const ofAgent = parseClusterFile(text, env);
  if (ofAgent.ok) return ofAgent.value.registration;
  const read = readRegistration(text, env);
  if (!read.ok) throw usageError(read.errors.map((error) => formatError(error, file)).join("\n"));
  return read.value;
}
