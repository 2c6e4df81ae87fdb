/** Every command accepts `--json`, so users also type it before the command's name. */

/** True if `--json` occurs before any `--`. Later words are values, or belong to the command that `mpreg lock` runs. */
export function asksForJson(args: readonly string[]): boolean {
  return args.slice(0, args.includes("--") ? args.indexOf("--") : undefined).includes("--json");
}

/** Turns `--json state list` into `state list --json`, because commander reads a flag only after the command that has it. */
export function withJsonAfterCommand(args: readonly string[]): readonly string[] {
  const isFlag = (arg: string): boolean => arg.startsWith("-");
  const at = args.findIndex(isFlag);
  if (args[at] !== "--json") return args;
  const others = args.toSpliced(at, 1);
  const next = others.findIndex(isFlag);
  return others.toSpliced(next === -1 ? others.length : next, 0, "--json");
}
