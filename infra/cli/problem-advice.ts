/** Rewords an edge's refusal for the command that got it. It names flags instead of fields, and adds the remedy. */

import type { Command, Option } from "commander";
import type { Problem } from "../../client/errors.ts";
import { problemIn } from "../base/api.ts";
import { CommandError } from "../base/errors.ts";
import { commandsIn, flagsIn, remedyOf } from "../base/remedy.ts";
import { HubRefused } from "../base/rollout/hub-duties.ts";
import { defaultStateDir } from "./project.ts";
import { mpregLine } from "./shell.ts";

/** Flags whose names differ from their field's. The first one that the user has given is meant. */
const FLAGS_OF_FIELD: Readonly<Record<string, readonly string[]>> = {
  "cluster-id": ["id"],
  "ends-at": ["until", "for"],
  "health-check": ["check", "health-url"],
  "if-match": ["if-version"],
  interval: ["health-interval"],
  latitude: ["lat"],
  longitude: ["lon"],
  region: ["cluster-region"],
  "starts-at": ["from"],
  version: ["service-version"],
};

/** A parameter with a value, or a field that holds a time. The first part skips the user's own text in quotes. */
const FIELD = /"[^"\n]*"|(?<= )([a-z_]+)=(?=[\w{])|(?<= )([a-z_]+_(?:ms|at))\b/g;
/** A later sentence that suggests one parameter, which is of no use to a command without that flag. */
const PARAMETER_ADVICE = /"[^"\n]*"|(?<=\.) (?:[A-Z][\w ]* (?:use|add|send)|Use|Add|Send) ([a-z_]+)=\w+[\w ]*\./g;
const RETRY_FLAG = /\n +to retry safely, add --idempotency-key .*/;
const BOUND = /Too (?:small|big): expected number to be ([<>])=(\d+)/;

/** Returns any other error as it is. The result is for people, and not for `--json`. */
export function withAdvice(error: unknown, command: Command): unknown {
  if (error instanceof HubRefused && error.code !== undefined)
    return withAdvice(new CommandError(error.message, undefined, { code: error.code }), command);
  const { code, errors = [] } = problemIn(error);
  if (!(error instanceof CommandError) || code === undefined) return error;
  const given = command.options.filter((option) => command.getOptionValueSource(option.attributeName()) === "cli");
  const message = errors
    .reduce(
      (text, fault) => text.replace(`${fault.path}: ${fault.message}`, (said) => ofFlag(fault, given) ?? said),
      error.message,
    )
    .replace(RETRY_FLAG, (line) => (suits(line, command) ? line : ""))
    .replace(PARAMETER_ADVICE, (sentence, name?: string) => (!name || flagOf(name, command.options) ? sentence : ""))
    .replace(FIELD, (whole, parameter?: string, time?: string) => {
      if (time !== undefined) return flagOf(time, given) ?? whole;
      const flag = parameter && flagOf(parameter, command.options);
      return flag ? `${flag} ` : whole;
    });
  const lines = adviceFor(code, message, command).map((line) => `  ${line}`);
  return new CommandError([message, ...lines].join("\n"), error.exitCode, error.body);
}

function adviceFor(code: string, message: string, command: Command): string[] {
  // `problemError` has added advice that depends on where the token came from.
  if (code === "unauthenticated" || code === "forbidden") return [];
  if (code === "invalid_request")
    return [...qualifiedServiceAdvice(command), `(see mpreg ${wordsOf(command).join(" ")} --help)`];
  const qualified = code === "service_unknown" ? qualifiedServiceAdvice(command) : [];
  // `nameOf` has already searched the names, and says how to list them.
  if (qualified.length > 0 || message.endsWith(" lists them")) return qualified;
  return remedyOf(code, message)
    .filter((sentence) => suits(sentence, command))
    .map((sentence) => forPasting(sentence, command));
}

/** Warnings print a service as `shop/checkout`, but commands take the two names separately. */
function qualifiedServiceAdvice(command: Command): string[] {
  const isArgument = command.registeredArguments[0]?.name() === "service" || command.parent?.name() === "services";
  const typed = isArgument ? command.args[0] : command.opts<{ readonly service?: unknown }>().service;
  const [, namespace, service] = /^([\w.-]+)\/([\w.@:-]+)$/.exec(String(typed)) ?? [];
  if (service === undefined) return [];
  const flag = command.options.some(({ long }) => long === "--namespace") ? ` --namespace ${namespace}` : "";
  return [`A service's name does not include its namespace. Write ${isArgument ? "" : "--service "}${service}${flag}`];
}

/** Undefined if the user has given no flag for the invalid field, which may come from a file. */
function ofFlag(
  { path, message }: NonNullable<Problem["errors"]>[number],
  given: readonly Option[],
): string | undefined {
  // A field such as `services[0].name` belongs to --service, unless it has a flag of its own.
  const fields = path.match(/[a-z][\w-]*/gi) ?? [];
  const flag = fields.toReversed().flatMap((field) => flagOf(field, given) ?? [])[0];
  const unit = path.endsWith("_ms") ? "ms" : "";
  const bounded = message.replace(
    BOUND,
    (_, side, limit) => `expected at ${side === ">" ? "least" : "most"} ${limit}${unit}`,
  );
  return flag && `${flag}: ${bounded}`;
}

function flagOf(field: string, options: readonly Option[]): string | undefined {
  const name = field.toLowerCase().replace(/_ms$/, "").replaceAll("_", "-");
  const others = Object.hasOwn(FLAGS_OF_FIELD, name) ? (FLAGS_OF_FIELD[name] ?? []) : [];
  const flags = [...others, name, name.replace(/s$/, "")].map((each) => `--${each}`);
  return flags.find((flag) => options.some(({ long }) => long === flag));
}

/** A sentence does not help if it suggests the command that has just failed, or only flags which that command lacks. */
function suits(sentence: string, command: Command): boolean {
  const flags = flagsIn(sentence);
  if (flags.length > 0) return command.options.some(({ long = "" }) => flags.includes(long));
  const own = wordsOf(command).join(" ");
  return !commandsIn(sentence).some((words) => own === words || own === `${words} list`);
}

function wordsOf(command: Command): string[] {
  return command.parent ? [...wordsOf(command.parent), command.name()] : [];
}

function forPasting(sentence: string, command: Command): string {
  const { stateDir = defaultStateDir() } = command.opts<{ stateDir?: string }>();
  return sentence.replace(/`mpreg ([^`]+)`/g, (_, args: string) => `\`${mpregLine(args, stateDir)}\``);
}
