/** `mpreg validate-config`: checks configuration files and explains each error. */
import { type Command, Option } from "commander";
import { readCertificates } from "../../../../addons/servers/node/certificates.ts";
import { plainAddressErrors } from "../../../../addons/servers/node/plain-addresses.ts";
import {
  type ConfigError,
  type FileKind,
  fileKind,
  formatError,
  parseFederationFile,
  parseNodeFile,
} from "../../../../hub-core/base/config/index.ts";
import { parseClusterFile } from "../../../../hub-core/services/files/cluster-file.ts";
import { FILE_KINDS, jsonSchemaOf } from "../../../../hub-core/services/files/json-schema.ts";
import { parseSitesFile } from "../../../../hub-core/services/files/sites-file.ts";
import { EXIT } from "../../../base/errors.ts";
import { counted } from "../../../base/plural.ts";
import { readText, UnusablePath } from "../../../base/runtime/files.ts";
import { pagesBeside } from "../../../base/runtime/sites-file.ts";
import { paidPlanLines, paidPlanReasons } from "../../../deploy/bill/paid-plan.ts";
import { print } from "../../output.ts";
import { commandNamespace } from "../../project.ts";
import { jsonOption } from "../../target.ts";
import {
  NOTHING_SURVIVES,
  type Survives,
  survivalLines,
  survivesOfFederation,
  survivesOfNode,
} from "../run/survives.ts";

interface Verdict extends Survives {
  readonly file: string;
  readonly valid: boolean;
  /** Null: the file could not be read. */
  readonly kind: FileKind | null;
  readonly summary: string;
  readonly errors: readonly ConfigError[];
  /** Set for a valid federation file. */
  readonly paid_plan_reasons?: readonly string[];
}

interface ValidateOptions {
  readonly config?: string;
  readonly schema?: FileKind;
  readonly json?: boolean;
}

export function validateConfigCommand(command: Command): Command {
  return command
    .argument("[files...]", "node, federation, cluster or sites files")
    .option("--config <file>", "a file to check")
    .addOption(new Option("--schema <kind>", "print the JSON Schema of such files, for editors").choices(FILE_KINDS))
    .addOption(jsonOption())
    .action(async (files: string[], options: ValidateOptions, command: Command) => {
      if (options.schema) return print(true, jsonSchemaOf(options.schema), () => "");
      const all = options.config === undefined ? files : [options.config, ...files];
      if (all.length === 0) command.error("error: name at least one file");
      const verdicts = await Promise.all(all.map(judge));
      print(options.json, verdicts.length === 1 ? verdicts[0] : verdicts, () => verdicts.map(lines).join("\n"));
      if (verdicts.some((verdict) => !verdict.valid)) process.exitCode = EXIT.usage;
    });
}

async function judge(file: string): Promise<Verdict> {
  let text: string;
  try {
    text = await readText(file);
  } catch (error) {
    if (!(error instanceof UnusablePath)) throw error;
    const unread = {
      line: null,
      column: null,
      path: "",
      value: file,
      expected: "a file that can be read",
      message: error.message.replace(`${file}: `, ""),
    };
    return { file, valid: false, kind: null, summary: "", errors: [unread], ...NOTHING_SURVIVES };
  }
  const kind = fileKind(text);
  if (kind === "federation") {
    const parsed = parseFederationFile(text, process.env);
    if (!parsed.ok) return { file, valid: false, kind, summary: "", errors: parsed.errors, ...NOTHING_SURVIVES };
    const { name, regions, hubs, clusters } = parsed.value;
    const summary = `federation ${name}: ${counted(regions.length, "region")}, ${counted(hubs.length, "hub")}, ${counted(clusters.length, "cluster")}`;
    return {
      file,
      valid: true,
      kind,
      summary,
      errors: [],
      ...survivesOfFederation(parsed.value),
      paid_plan_reasons: paidPlanReasons(parsed.value),
    };
  }
  if (kind === "cluster") {
    const parsed = parseClusterFile(text, process.env);
    if (!parsed.ok) return { file, valid: false, kind, summary: "", errors: parsed.errors, ...NOTHING_SURVIVES };
    const { clusterId, services } = parsed.value;
    const summary = `cluster ${clusterId}: ${services.map(({ name }) => name).join(", ")}`;
    return { file, valid: true, kind, summary, errors: [], ...NOTHING_SURVIVES };
  }
  if (kind === "sites") {
    const parsed = parseSitesFile(text, process.env, pagesBeside(file), {
      acceptsOnlyReceivers: true,
      folderNamespace: await commandNamespace().catch(() => undefined),
    });
    if (!parsed.ok) return { file, valid: false, kind, summary: "", errors: parsed.errors, ...NOTHING_SURVIVES };
    const { declaration, warnings } = parsed.value;
    const { namespace, sites, services } = declaration;
    const clusters = services.flatMap((service) => service.clusters);
    const summary = `namespace ${namespace}: ${counted(sites.length, "site")}, ${counted(services.length, "service")}, ${counted(clusters.length, "cluster")}`;
    return { file, valid: true, kind, summary, errors: [], ...NOTHING_SURVIVES, warnings };
  }
  const parsed = parseNodeFile(text, process.env);
  if (!parsed.ok) return { file, valid: false, kind, summary: "", errors: parsed.errors, ...NOTHING_SURVIVES };
  const errors = await plainAddressErrors(parsed.value);
  if (errors.length > 0) return { file, valid: false, kind, summary: "", errors, ...NOTHING_SURVIVES };
  const { hub, tls, warnings } = parsed.value;
  // Only a warning, because the file may be meant for another machine.
  const unusable = await readCertificates(tls, file).then(
    () => [],
    (error: Error) => [error.message],
  );
  const summary = `node ${hub.hubId}: ${hub.tier} hub in ${hub.region}`;
  return {
    file,
    valid: true,
    kind,
    summary,
    errors: [],
    ...survivesOfNode({ ...parsed.value, warnings: [...warnings, ...unusable] }),
  };
}

function lines(verdict: Verdict): string {
  const caveat = verdict.warnings.length > 0 ? ", with warnings below" : "";
  const plan = verdict.paid_plan_reasons ? ["", ...paidPlanLines(verdict.paid_plan_reasons)] : [];
  if (verdict.valid)
    return [`${verdict.file}: ok (${verdict.summary})${caveat}`, ...survivalLines(verdict), ...plan].join("\n");
  const count = counted(verdict.errors.length, "error");
  return [...verdict.errors.map((error) => formatError(error, verdict.file)), `${verdict.file}: ${count}`].join("\n");
}
