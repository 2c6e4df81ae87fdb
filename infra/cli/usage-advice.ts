/** Adds a hint about the likely mistake to errors of the option parser. */
import type { Command } from "commander";
import { editDistance, nearestOf } from "../../hub-core/base/config/edit-distance.ts";
import { characterName } from "../../hub-core/base/input/typed-value.ts";
import { ARGUMENT_FLAGS, MISSING_ARGUMENTS, MISSING_FLAGS, POINTERS, SAME_FLAGS, SAME_SUBCOMMANDS } from "./guesses.ts";
import { examplesOf, pathOf, subcommandsOf } from "./help.ts";

type Line = string | undefined;

const QUOTES = "(Text with spaces stands in quotes)";
const DASHES = "(Write -- before the command, so that its flags are not taken for those of mpreg)";
const MAY_HAVE_SPACES = ["value", "key", "prefix", "file", "key-file", "backup", "topology"];

/** The parser repeats all arguments if there are too many. One may be a secret whose flag was forgotten. */
export function withoutArguments(message: string): string {
  return message.replace(/^(error: too many arguments.*? but got \d+): .*/s, "$1.\n");
}

/** Returns the parser's message with hints for the user's `args`. */
export function usageAdvice(ofParser: string, command: Command, args: readonly string[]): string {
  const message = withoutArguments(ofParser);
  const { parent } = command;
  const [first = ""] = command.args;
  // A wrong subcommand is taken for an argument of the default one, whose refusal would mislead.
  const isDefault = parent && !args.includes(command.name()) && args[1] === first && /^\w/.test(first);
  const lines =
    isDefault && (command.registeredArguments.length === 0 || guessIn(parent, first) || message.includes("too many"))
      ? [`error: ${parent.name()} has no command ${first}`, ...commandAdvice(parent, first)]
      : [message.trimEnd(), ...adviceLines(message, command, args)];
  return lines.flatMap((line) => (line ? `${line}\n` : [])).join("");
}

function adviceLines(message: string, command: Command, args: readonly string[]): Line[] {
  const dashed = args.find((arg) => /^[\u2010-\u2015\u2212]-?[a-z]/i.test(arg));
  if (dashed !== undefined) {
    const [dash = ""] = dashed;
    return [`${dashed} begins with ${characterName(dash)}: type --${dashed.replace(/^[\u2010-\u2015\u2212-]+/, "")}`];
  }
  const [first = ""] = command.args;
  if (message.includes("unknown command")) return commandAdvice(command, first);
  const [, option] = /unknown option '(.+)'/.exec(message) ?? [];
  if (option !== undefined) return flagAdvice(command, option);
  if (/missing required argument|required option/.test(message)) return [exampleOf(command)];
  if (!message.includes("too many arguments")) return [];
  const last = command.registeredArguments.at(-1)?.name();
  if (last !== undefined) {
    const once = `${pathOf(command)} takes one ${last}. For several, repeat the command.`;
    return [MAY_HAVE_SPACES.includes(last) ? QUOTES : once, exampleOf(command)];
  }
  // A word behind a flag's value is probably the rest of that value.
  const followsValue = args[1] !== first && !args[args.indexOf(first) - 1]?.startsWith("-");
  if (followsValue) return [QUOTES];
  const instead = MISSING_ARGUMENTS[pathOf(command)];
  if (instead) return [instead];
  return [
    pointerIn(command, first) ?? `${pathOf(command)} takes only flags, and ${first} follows none.`,
    exampleOf(command),
  ];
}

function exampleOf(command: Command): Line {
  const [example] = examplesOf(command);
  return example && `Example: ${example}`;
}

function commandAdvice(parent: Command, typed: string): Line[] {
  const names = subcommandsOf(parent).map((each) => each.name());
  const known = [...names, ...Object.keys(POINTERS[pathOf(parent)] ?? {}).flatMap((words) => words.split(" "))];
  const nearest = nearestWords(typed, known);
  const real = nearest.filter((word) => names.includes(word));
  const guess = guessIn(parent, typed) ?? didYouMean(real) ?? pointerIn(parent, nearest[0] ?? "");
  if (!parent.parent) return [guess];
  // `mpreg clusters ID` is a common way to ask for one.
  const show = names.includes("show") ? `To see one by its name, run ${pathOf(parent)} show NAME.` : undefined;
  return [guess ?? show, `It has: ${names.join(", ")}`];
}

function pointerIn(command: Command, typed: string): Line {
  const pointers = Object.entries(POINTERS[pathOf(command)] ?? {});
  return pointers.find(([words]) => words.split(" ").includes(typed.toLowerCase()))?.[1];
}

function guessIn(parent: Command, typed: string): Line {
  const same = SAME_SUBCOMMANDS.filter((group) => group.includes(typed.toLowerCase())).flat();
  const name = same.find((word) => parent.parent && parent.commands.some((each) => each.name() === word));
  return pointerIn(parent, typed) ?? (name && didYouMean([`${pathOf(parent)} ${name}`]));
}

function flagAdvice(command: Command, typed: string): Line[] {
  const [flag = ""] = typed.split("=");
  const own = command.createHelp().visibleOptions(command);
  const flags = own.flatMap(({ long }) => long ?? []);
  if (pathOf(command) === "mpreg")
    return [didYouMean(nearestFlags(flag, flags)) ?? "Write the flags after the command's name."];
  const names = command.registeredArguments.map((argument) => argument.name());
  // Behind the name of the user's own program, a flag is that program's, whatever it resembles.
  if (names.includes("command") && command.args.indexOf(typed) > names.indexOf("command")) return [DASHES];
  if (flags.includes(`-${flag}`)) return [didYouMean([`-${flag}`])];
  const path = pathOf(command);
  const isNamespace = /^(--namespace|--ns|-n)$/.test(flag) && !flags.includes("--namespace");
  const missing = MISSING_FLAGS[`${path.split(" ")[1]} ${isNamespace ? "--namespace" : flag}`];
  if (missing) return [missing];
  if (names.some((name) => [`--${name}`, "--id", "--name", ...(ARGUMENT_FLAGS[name] ?? [])].includes(flag)))
    return ["Give this value without a flag.", exampleOf(command)];
  if (/^--(local|remote|dev)$/.test(flag) && flags.includes("--url"))
    return [
      "Commands address the federation of mpreg start while it runs, and otherwise the deployment. For that of wrangler dev, give --url wrangler.",
    ];
  if (/^(--env|--environment|-e)$/.test(flag))
    return [
      "MPREG has no environments. A folder has one federation, in which staging can have a namespace of its own.",
    ];
  const group = SAME_FLAGS.find((each) => each.includes(flag) && each.some((same) => flags.includes(same)));
  if (group) return [didYouMean(group.filter((each) => flags.includes(each)))];
  if (isNamespace) return [`${path} is not limited to a namespace, so leave the flag out.`];
  if (/^(--yes|--force|-y)$/.test(flag)) return [`${path} asks no question, so leave the flag out.`];
  if (flags.includes(flag.replace("--", "--no-"))) return ["That is the default, so leave the flag out."];
  if (flag === "--dry-run") return [`${path} has no dry run. Nothing was changed.`];
  const nearest = didYouMean(nearestFlags(flag, flags));
  if (nearest || !names.includes("value")) return [nearest ?? exampleOf(command)];
  return [`(Text that begins with - follows after --, as in: ${command.name()} … -- ${typed})`];
}

function nearestFlags(typed: string, flags: readonly string[]): string[] {
  const names = flags.map((flag) => flag.slice(2));
  return nearestWords(typed.replace(/^-+/, ""), names).map((name) => `--${name}`);
}

const NEGATIONS = ["un", "de", "dis", "no-"];

/** Returns the words of which `typed` could be a misspelling, unless it is as close to their opposite. */
function nearestWords(typed: string, known: readonly string[]): string[] {
  const distance = (word: string): number => editDistance(typed.slice(0, 64).toLowerCase(), word);
  const least = Math.min(...known.map(distance));
  return known.filter((word) => {
    const opposites = [...NEGATIONS.map((prefix) => prefix + word), word.replace(/^(un|no-|de(?=register))/, "")];
    const isClear = opposites.every((opposite) => opposite === word || distance(opposite) > least);
    // With two other letters out of three, as in --ttl and --url, it is another word.
    const isSimilar = least <= Math.max(typed.length, word.length) / 2;
    return distance(word) === least && isClear && isSimilar && nearestOf(typed, [word]) !== undefined;
  });
}

function didYouMean(words: readonly string[]): Line {
  return words.length === 0 ? undefined : `(Did you mean ${words.join(" or ")}?)`;
}
