/** Installs the package, and follows the guide for own servers with it in a private network. */
import { join } from "node:path";
import { quoted } from "../../../infra/base/quoted.ts";
import { Project } from "../project.ts";

export interface Row {
  readonly job: string;
  /** Calls of `mpreg`. */
  readonly commands: number;
  readonly requests: number;
  readonly failed: number;
}

/** `node` runs the package. `withFaults` adds the jobs that the guide does not print. */
export async function followGuide(tarball: string, node: string, withFaults: boolean): Promise<Row[]> {
  const prefix = await Project.empty();
  try {
    await prefix.run(`npm install --global --prefix "$PWD" ${quoted(tarball)} && cp ${quoted(node)} bin/node`);
    const [network, main] = ["../../interop/private-network", "main.ts"].map((file) =>
      quoted(join(import.meta.dirname, file)),
    );
    const output = await prefix.run(`${network} node ${main} "$PWD" ${withFaults ? "--faults" : ""}`);
    return (output.match(/^\{"job".*/gm) ?? []).map((line) => JSON.parse(line) as Row);
  } finally {
    await prefix.remove();
  }
}
