/**
 * Parses YAML text into a document. It drives the library's stages itself, so that it can stop at a limit before the
 * time and the memory are spent. `parseDocument` needs seconds and hundreds of megabytes for 300 KB of brackets.
 */
import {
  type CollectionTag,
  Composer,
  CST,
  Document,
  isScalar,
  Lexer,
  LineCounter,
  Parser,
  type YAMLError,
} from "yaml";
import { characterName } from "../input/typed-value.ts";
import { MAX_ERRORS } from "./config-error.ts";
import { MAX_VALUES, offsetOf, type YamlFault } from "./yaml-structure.ts";

export interface ParsedText {
  readonly document: Document;
  readonly lines: LineCounter;
  readonly errors: readonly YamlFault[];
}

/** Valid files are less than half as deep. */
const MAX_DEPTH = 32;
/** The parser's stack also holds the document and the current scalar. */
const MAX_STACK = MAX_DEPTH + 2;
/** Each token costs the parser about 200 bytes. A megabyte of clusters has 700,000. */
const MAX_TOKENS = 1_000_000;
const MAX_DOCUMENTS = 100;
/** A text is measured only when the parser gets past this offset. Most texts end or fail before it. */
const BEGINNING = 16_384;
/** Nobody would find such a character from the parser's message. */
const INVISIBLE_IN_LINE = /^[^\n]{0,1000}?([^\S \t\r\n]|\p{Cf})/u;
const VALUE_TOKEN = /scalar$|^alias$|^flow-\w+-start$/;

/** Reads `!!omap` as the list that it is written as, because the library compares each of its keys with all others. */
const PLAIN_OMAP: CollectionTag = { tag: "tag:yaml.org,2002:omap", collection: "seq", resolve: (list) => list };

export function parseYaml(text: string): ParsedText {
  const lines = new LineCounter();
  const excess: YamlFault[] = [];
  // A lone carriage return is a valid YAML line break that the parser does not handle.
  const all = [...composer().compose(tokensOf(text.replace(/\r(?!\n)/g, "\n"), lines, excess))];
  // A line `---` at the end begins another document, which is empty.
  const [document = new Document(null), second] = all.filter(({ contents }) => !isEmpty(contents));
  const found = all.flatMap((each) => each.errors);
  // After a tab or a variable without quotes, the other errors are only consequences.
  const cause = found.find((error) => error.code === "TAB_AS_INDENT" || isAtVariable(error, text));
  const errors = (cause ? [cause] : found).map((error) => faultOf(error, text));
  if (second && errors.length === 0)
    errors.push({ offset: offsetOf(second.contents), reason: "a second document begins after ---: keep one of them" });
  return { document, lines, errors: [...errors, ...excess] };
}

/** Ends early at a limit, which it adds to `excess`. */
function* tokensOf(text: string, lines: LineCounter, excess: YamlFault[]): Generator<CST.Token> {
  const parser = new Parser(lines.addNewLine);
  let isMeasured = false;
  const counts = { document: 0, error: 0 };
  const exceeded = (): string | null => {
    if (parser.stack.length > MAX_STACK) return `the file is nested too deep, expected at most ${MAX_DEPTH} levels`;
    if (counts.document > MAX_DOCUMENTS) return `the file has more than ${MAX_DOCUMENTS} documents: keep one of them`;
    if (counts.error > MAX_ERRORS) return "the file has too many errors";
    if (isMeasured || parser.offset < BEGINNING) return null;
    isMeasured = true;
    return sizeExceeded(text);
  };
  lines.addNewLine(0);
  for (const lexeme of new Lexer().lex(text)) {
    for (const token of parser.next(lexeme)) {
      if (token.type === "document" || token.type === "error") counts[token.type] += 1;
      yield token;
    }
    const reason = exceeded();
    if (reason !== null)
      return void excess.push({ offset: parser.stack.length > MAX_STACK ? parser.offset : 0, reason });
  }
  yield* parser.end();
}

/** Uses only the lexer, which is fast and keeps nothing in memory. */
function sizeExceeded(text: string): string | null {
  let tokens = 0;
  let values = 0;
  for (const lexeme of new Lexer().lex(text)) {
    if (VALUE_TOKEN.test(CST.tokenType(lexeme) ?? "") && ++values > MAX_VALUES)
      return `the file has more than ${MAX_VALUES} keys and values`;
    if (++tokens > MAX_TOKENS) return `the file has more than ${MAX_TOKENS} words, line breaks and punctuation marks`;
  }
  return null;
}

type OnError = (source: unknown, code: string, message: string, isWarning?: boolean) => void;

function composer(): Composer {
  // `YamlStructure` finds duplicate keys, because the library needs quadratic time for that.
  const made = new Composer({ uniqueKeys: false, customTags: (tags) => [PLAIN_OMAP, ...tags] });
  // The library keeps a stack trace for each error and warning, and has no option that limits them.
  const { onError: record } = made as unknown as { readonly onError: OnError };
  let errors = 0;
  const onError: OnError = (source, code, message, isWarning) => {
    if (!isWarning && ++errors <= MAX_ERRORS) record(source, code, message);
  };
  return Object.assign(made, { onError });
}

function isAtVariable({ pos: [offset] }: YAMLError, text: string): boolean {
  return text.startsWith("${", offset - 1);
}

function faultOf(error: YAMLError, text: string): YamlFault {
  const [offset] = error.pos;
  if (isAtVariable(error, text))
    return { offset, reason: "inside { } or [ ], a value with a variable needs quotes around it" };
  // The parser quotes text after a colon, which may be a secret without its quotes.
  const reason = error.message.replace(/: .*/s, "");
  const [, invisible] = INVISIBLE_IN_LINE.exec(text.slice(text.lastIndexOf("\n", offset) + 1)) ?? [];
  return { offset, reason: invisible ? `${reason}. The line has ${characterName(invisible)}` : reason };
}

function isEmpty(contents: unknown): boolean {
  return contents === null || (isScalar(contents) && contents.value === null && !contents.source);
}
