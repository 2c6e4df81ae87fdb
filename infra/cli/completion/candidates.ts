/** The words that can continue a command line, from the same definitions that parse it. */
import type { Argument, Command, Option } from "commander";
import { type Noun, namesOf } from "../catalog.ts";
import { defaultSubcommand, subcommandsOf } from "../help.ts";
import { resolveTarget, type TargetOptions } from "../target.ts";
import { FILES } from "./scripts.ts";

export interface CompletionWord {
  readonly word: string;
  readonly description?: string;
}

type Candidates = readonly CompletionWord[] | typeof FILES;

/** The kinds of catalog names to complete, by flag or argument name. */
const NOUNS: Readonly<Record<string, readonly Noun[]>> = {
  cluster: ["cluster"],
  service: ["service"],
  hub: ["hub"],
  as: ["hub"],
  region: ["region"],
  "cluster-region": ["region"],
  other: ["region"],
  scope: ["region"],
  group: ["region"],
  name: ["region", "hub"],
  fail: ["region", "hub", "cluster"],
  drain: ["region", "hub", "cluster"],
};
const PATHS = /\b(files?|dir|topology|backup|command)\b/;
/** Bash inserts a candidate without quoting it, so a name must contain nothing that a shell interprets. */
const PLAIN_WORD = /^[\w.:=@/-]+$/;

/** `words` follow `mpreg`. The last one is being typed, and may be empty. */
export async function candidatesFor(program: Command, words: readonly string[]): Promise<Candidates> {
  const current = words.at(-1) ?? "";
  const before = words.slice(words[0] === "help" ? 1 : 0, -1);
  const found = before.includes("--") ? FILES : await following(program, before, current);
  return found === FILES ? FILES : found.filter(({ word }) => word.startsWith(current) && PLAIN_WORD.test(word));
}

async function following(command: Command, before: readonly string[], current: string): Promise<Candidates> {
  const subcommands = subcommandsOf(command);
  const named = subcommands.find((each) => each.name() === before[0]);
  if (named) return following(named, before.slice(1), current);
  const implied = defaultSubcommand(command);
  if (implied && (before[0] ?? current).startsWith("-")) return following(implied, before, current);

  const [attached = "", flag = before.at(-1)] = /^(--[\w-]+)=/.exec(current) ?? [];
  const option = command.options.find(({ long, required }) => long === flag && required);
  // This also reads --url and --state-dir, which select the federation whose names are offered.
  const { operands } = command.parseOptions(option && attached === "" ? before.slice(0, -1) : [...before]);
  if (option) {
    const values = await valuesOf(option, command);
    return values === FILES ? FILES : values.map(({ word }) => ({ word: `${attached}${word}` }));
  }
  if (current.startsWith("-")) {
    const options = command.createHelp().visibleOptions(command);
    return options.map(({ long = "", description }) => ({ word: long, description }));
  }
  if (subcommands.length > 0 && operands.length === 0)
    return subcommands.map((each) => ({ word: each.name(), description: each.description() }));
  const argument = command.registeredArguments[operands.length] ?? command.registeredArguments.find((a) => a.variadic);
  return argument ? valuesOf(argument, command) : [];
}

async function valuesOf(input: Option | Argument, command: Command): Promise<Candidates> {
  if (PATHS.test("flags" in input ? input.flags : input.name())) return FILES;
  return (input.argChoices ?? (await namesFor(input.name(), command))).map((word) => ({ word }));
}

async function namesFor(input: string, command: Command): Promise<readonly string[]> {
  if (input.includes("|")) return input.split("|");
  if (input === "setting") return (await import("../settings.ts")).CHANGEABLE;
  const nouns = NOUNS[input];
  if (!nouns) return [];
  // Commander reads the environment only when it runs a command.
  for (const option of command.options) {
    const value = option.envVar && process.env[option.envVar];
    if (value && command.getOptionValue(option.attributeName()) === undefined)
      command.parseOptions([`${option.long}=${value}`]);
  }
  const target = await resolveTarget(command.opts<TargetOptions>(), "viewer");
  const names = (await Promise.all(nouns.map((noun) => namesOf(target, noun)))).flat();
  return input === "scope" || input === "group" ? ["global", ...names] : names;
}
