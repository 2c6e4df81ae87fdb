/** The guide for own servers, followed by faults. It needs root, and the programs of test/interop/install. */
import { quoted } from "../../infra/base/quoted.ts";
import manifest from "../../package.json" with { type: "json" };
import { root } from "../conventions/source-files.ts";
import { followGuide } from "../install/own-servers/guide.ts";
import { Project } from "../install/project.ts";
import { printReport, thisMachine } from "./table.ts";

const packed = await Project.empty();
try {
  await new Project(root).run(`npm pack --pack-destination ${quoted(packed.folder)}`);
  const tarball = packed.path(`mpreg-${manifest.version}.tgz`);
  const rows = await followGuide(tarball, process.execPath, !process.argv.includes("--quick"));
  printReport(
    {
      title: "Django on own servers, with ten requests a second and a TTL of 5 s",
      machine: thisMachine(),
      columns: ["job", "mpreg commands", "requests", "failed"],
      rows: rows.map(({ job, commands, requests, failed }) => [job, `${commands}`, `${requests}`, `${failed}`]),
      notes: ["a visitor tries only one address", "a script replaces systemd"],
    },
    process.argv.includes("--json"),
  );
} finally {
  await packed.remove();
}
