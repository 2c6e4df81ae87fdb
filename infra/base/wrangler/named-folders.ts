/** Reads the folders that one configuration file gives to wrangler. The paths are relative to the file. */
import { settingsOf, type WorkerSettings } from "./worker-settings.ts";

export interface NamedFolder {
  /** Static assets, Pages or Workers Sites. Only static assets have an ignore file. */
  readonly kind: "assets" | "pages" | "site";
  /** Users' files may have anything here. */
  readonly path: unknown;
  readonly site?: WorkerSettings["site"];
}

const STRING = /"[^"\n]*"|'[^'\n]*'|`[^`\n]*`/g;
/** How many constants deep the value of `assetsDirectory` is followed. */
const MAX_SUBSTITUTIONS = 4;
/** The word after any other flag is that flag's value. */
const SWITCHES = /^--(dry-run|minify|keep-vars|latest|strict|skip-caching|commit-dirty|upload-source-maps|no-.*)$/;
/** The flags by which wrangler, npm, pnpm and yarn change their folder. */
const FOLDER_FLAGS = ["--cwd", "--prefix", "--dir", "-C"];
/** These run the command in a workspace, whose folder the script does not name. */
const WORKSPACE_WORDS = ["--filter", "-F", "--workspace", "-w", "workspace"];

/** Reads a wrangler file with all its environments. Throws if it is not valid. */
export function foldersInSettings(text: string, name: string): NamedFolder[] {
  if (!/assets|bucket|pages_build_output_dir/.test(text)) return [];
  const settings = settingsOf(name, text);
  return [settings, ...Object.values(settings.env ?? {})].flatMap(({ assets, site, pages_build_output_dir }) => [
    { kind: "assets", path: assets?.directory },
    { kind: "pages", path: pages_build_output_dir },
    { kind: "site", path: site?.bucket, site },
  ]);
}

/** Reads a configuration that is a program. It must not run merely because it lies nearby, so this knows the usual forms. */
export function foldersInProgram(text: string): NamedFolder[] {
  const code = text.replace(/^\s*(\/\/.*|\/\*[\s\S]*?\*\/)/gm, "");
  const constants = new Map(
    Array.from(code.matchAll(/\b(?:const|let)\s+(\w+)[^=\n]*=/g), (match) => [match[1], expressionAfter(match)]),
  );
  return [...code.matchAll(/(?<!(?:const|let)\s+)\b(assetsDirectory|directory)\b["']?\s*(:|(?=[,}]))/g)].flatMap(
    (match) => {
      let expression = (match[2] ? expressionAfter(match) : match[1]) as string;
      for (let depth = 0; depth < MAX_SUBSTITUTIONS; depth++)
        expression = expression
          .replace(/`([^`\n]*)\$\{([^}]*)\}([^`\n]*)`/g, "`$1` + $2 + `$3`")
          .replace(new RegExp(`${STRING.source}|(?<![.\\w])\\w+`, "g"), (word) => constants.get(word) ?? word);
      // Each branch of a condition or of a default is a folder of its own.
      const branches = expression.replace(/(^|:)[^?:]*\?(?![?.])/g, "$1").split(/\?\?|\|\||:/);
      return branches.map((branch): NamedFolder => ({ kind: "assets", path: pathOf(branch) }));
    },
  );
}

/** Returns the code from the end of the match to the end of the value that begins there. */
function expressionAfter({ input, index, 0: before }: RegExpExecArray): string {
  const rest = input.slice(index + before.length).trimStart();
  let depth = 0;
  for (const token of rest.matchAll(new RegExp(`${STRING.source}|[([{}\\]),;]|\\n(?!\\s*[?:|+])`, "g"))) {
    if ("([{".includes(token[0])) depth++;
    else if (depth === 0 && token[0].length === 1) return rest.slice(0, token.index);
    else if (")]}".includes(token[0])) depth--;
  }
  return rest;
}

/** Joins the strings, as `join`, `resolve`, `new URL` and `+` do. Null if the code names no path. */
function pathOf(code: string): string | null {
  const strings = (code.match(STRING) ?? []).map(unquoted);
  const isComputed = /dirname|import\.meta|cwd\(/.test(code);
  if (!isComputed) return strings.join("/") || null;
  // The first `dirname` of the program's own file gives its folder.
  const levels =
    (code.match(/\bdirname\(/g) ?? []).length - Number(/import\.meta\.(url|filename)|__filename/.test(code));
  return [".", ...Array.from({ length: levels }, () => ".."), ...strings].join("/");
}

/** Reads the wrangler commands in the scripts of a package.json. Throws if it is not valid. */
export function foldersInScripts(text: string): NamedFolder[] {
  if (!text.includes("wrangler")) return [];
  const { scripts = {} } = JSON.parse(text.replace(/^\ufeff/, "")) as { scripts?: Record<string, string> };
  return Object.values(scripts).flatMap((script) => {
    // A `cd` lasts until the end of its subshell.
    const shells = ["."];
    return (script.match(/[()]|("[^"]*"|'[^']*'|[^;&|()"'])+/g) ?? []).flatMap((command) => {
      const cwd = shells.at(-1) ?? ".";
      const words = (command.match(/"[^"]*"|'[^']*'|[^\s="']+/g) ?? []).map(unquoted);
      if (command === "(") shells.push(cwd);
      else if (command === ")") shells.pop();
      else if (words[0] === "cd") shells.splice(-1, 1, below(cwd, words[1] ?? "."));
      return foldersInCommand(words, cwd);
    });
  });
}

function foldersInCommand(words: readonly string[], cwd: string): NamedFolder[] {
  const start = words.findIndex((word) => /(^|\/)wrangler(@|\.js$|$)/.test(word));
  if (start < 0 || words.slice(0, start).some((word) => WORKSPACE_WORDS.includes(word))) return [];
  const valuesOf = (...flags: string[]): string[] => words.filter((_, at) => flags.includes(words[at - 1] ?? ""));
  const isValue = (at: number): boolean => /^-/.test(words[at - 1] ?? "") && !SWITCHES.test(words[at - 1] ?? "");
  const [command, ...rest] = words.filter((word, at) => at > start && !/^(-|true$|false$)/.test(word) && !isValue(at));
  const from = valuesOf(...FOLDER_FLAGS).reduce(below, cwd);
  const named = (kind: NamedFolder["kind"], paths: readonly string[]): NamedFolder[] =>
    paths.map((path) => ({ kind, path: below(from, path) }));
  return [
    // wrangler takes a folder in place of the script for static assets.
    ...named("assets", [...valuesOf("--assets"), ...(command === "deploy" || command === "versions" ? rest : [])]),
    ...named("site", valuesOf("--site")),
    ...named("pages", command === "pages" && /^(deploy|publish)$/.test(rest[0] ?? "") ? rest.slice(1) : []),
  ];
}

function below(folder: string, path: string): string {
  return path.startsWith("/") ? path : `${folder}/${path}`;
}

function unquoted(word: string): string {
  return /^["'`]/.test(word) ? word.slice(1, -1) : word;
}
