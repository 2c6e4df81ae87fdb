/** Adds the federation's service binding to the configuration of a user's Worker. It only inserts text. */
import { isDeepStrictEqual } from "node:util";
import { findNodeAtLocation, type Node, parseTree, stripComments } from "jsonc-parser";
import { blanked, settingsOf } from "../base/wrangler/worker-settings.ts";

export const BINDING = "MPREG";

export interface WorkerBinding {
  readonly service: string;
  readonly role: string;
  readonly namespace: string;
}

/** The binding as the file's format writes it. */
export function bindingText(file: string, { service, role, namespace }: WorkerBinding): string {
  const script = JSON.stringify(service);
  const names = JSON.stringify([namespace]);
  if (file.endsWith(".ts"))
    return `${BINDING}: bindings.worker({ worker: ${script}, exportName: "Api", props: { role: "${role}", namespaces: ${names} } }),`;
  if (file.endsWith(".toml"))
    return `binding = "${BINDING}"\nservice = ${script}\nentrypoint = "Api"\nprops = { role = "${role}", namespaces = ${names} }`;
  return `{\n\t"binding": "${BINDING}",\n\t"service": ${script},\n\t"entrypoint": "Api",\n\t"props": { "role": "${role}", "namespaces": ${names} }\n}`;
}

/** Null if the file has a shape to which the binding cannot be added with certainty. */
export function withBinding(file: string, text: string, binding: WorkerBinding): string | null {
  const entry = bindingText(file, binding);
  const newline = text.includes("\r\n") ? "\r\n" : "\n";
  const insert: Insert = (into, at, added) => into.slice(0, at) + added.replaceAll("\n", newline) + into.slice(at);
  if (file.endsWith(".ts")) return intoTypeScript(text, entry, insert);
  const { services = [], ...before } = settingsOf(file, text);
  if (!Array.isArray(services)) return null;
  const result = (file.endsWith(".toml") ? intoToml : intoJson)(text, entry, insert);
  const { services: after = [], ...rest } = settingsOf(file, result);
  return after.length === services.length + 1 && isDeepStrictEqual(rest, before) ? result : null;
}

type Insert = (text: string, at: number, added: string) => string;

/** The file is a program, so this accepts only the shape that `cf init` writes. */
function intoTypeScript(text: string, entry: string, insert: Insert): string | null {
  const [env, ...others] = text.matchAll(/^([ \t]+)env: \{(?=\r?$)/gm);
  if (!env || others.length > 0 || !/^import \{[^}]*\bbindings\b[^}]*\} from ["']cf\/config["']/m.test(text))
    return null;
  return insert(text, env.index + env[0].length, `\n${env[1]}${indentOf(text)}${entry}`);
}

function intoToml(text: string, entry: string, insert: Insert): string {
  const [topLevel = ""] = text.split(/^\s*\[\[?[\w"'. -]+\]/m);
  const list = /^[ \t]*["']?services["']?[ \t]*=[ \t]*\[/m.exec(topLevel);
  if (list) return insert(text, list.index + list[0].length, `\n  { ${entry.replaceAll("\n", ", ")} },`);
  return insert(text, text.length, `${/[^\n]$/.test(text) ? "\n" : ""}\n[[services]]\n${entry}\n`);
}

/** jsonc-parser's own `modify` would move a comment at the end of a line to the new entry. */
function intoJson(text: string, entry: string, insert: Insert): string {
  const root = parseTree(blanked(text), [], { allowTrailingComma: true }) as Node;
  const list = findNodeAtLocation(root, ["services"]);
  const { offset, length, children = [] } = list ?? root;
  const closing = offset + length - 1;
  const last = children.at(-1);
  const end = last ? last.offset + last.length : closing;
  const hasComma = stripComments(text.slice(end, closing)).includes(",");
  const lines = `${list ? entry : `"services": [\n\t${entry.replaceAll("\n", "\n\t")}\n]`}${hasComma ? "," : ""}`;
  const depth = list ? "\n\t\t" : "\n\t";
  const content = text.slice(0, closing).trimEnd().length;
  const beforeClosing = text.slice(content, closing).includes("\n") ? "" : depth.slice(0, -1);
  const added = `${depth}${lines.replaceAll("\n", depth)}${beforeClosing}`.replaceAll("\t", indentOf(text));
  const result = insert(text, content, added);
  return last && !hasComma ? insert(result, end, ",") : result;
}

function indentOf(text: string): string {
  return /^[ \t]+(?=["\w])/m.exec(text)?.[0] ?? "  ";
}
