/**
 * The `filter` parameter, parsed by recursive descent:
 *
 *     or    = and { "or" and }
 *     and   = unary { "and" unary }
 *     unary = "not" unary | "(" or ")" | match
 *     match = selector ("==" | "!=" | ["not"] "contains") value | value ["not"] "in" selector | selector "is" ["not"] "empty"
 */
import { ConsulError, notSupported } from "./http.ts";

type Predicate = (value: unknown) => boolean;

export const MAX_FILTER_TOKENS = 256;
const TOKEN = /\s*(==|!=|[()[\]]|"(?:[^"\\]|\\.)*"|`[^`]*`|[\w./-]+)/gy;
/** Fields whose keys users choose. A missing key counts as empty there, and is a mistake anywhere else. */
const MAP = /(Meta|TaggedAddresses|Proxy|Connect)$/;

export function filterOf(query: URLSearchParams): Predicate {
  const text = query.get("filter")?.trim();
  return text ? new Parser(text).parse() : () => true;
}

function invalid(reason: string): ConsulError {
  return new ConsulError(400, `Invalid filter: ${reason}`);
}

class Parser {
  readonly #tokens: string[];

  constructor(text: string) {
    const rest = text.replace(TOKEN, "");
    if (rest !== "") throw invalid(`cannot read ${rest.trim()}`);
    this.#tokens = Array.from(text.matchAll(TOKEN), ([, token = ""]) => token);
    if (this.#tokens.length > MAX_FILTER_TOKENS) throw invalid(`it has more than ${MAX_FILTER_TOKENS} tokens`);
  }

  parse(): Predicate {
    const predicate = this.#or();
    if (this.#tokens.length > 0) throw this.#expected('"and" or "or"');
    return predicate;
  }

  #or(): Predicate {
    const terms = [this.#and()];
    while (this.#accept("or")) terms.push(this.#and());
    return (row) => terms.some((term) => term(row));
  }

  #and(): Predicate {
    const terms = [this.#unary()];
    while (this.#accept("and")) terms.push(this.#unary());
    return (row) => terms.every((term) => term(row));
  }

  #unary(): Predicate {
    if (this.#accept("not")) {
      const negated = this.#unary();
      return (row) => !negated(row);
    }
    if (!this.#accept("(")) return this.#match();
    const inner = this.#or();
    this.#expect(")");
    return inner;
  }

  #match(): Predicate {
    const left = this.#operand();
    if (this.#accept("==")) return matching(left, equals(this.#operand()), true);
    if (this.#accept("!=")) return matching(left, equals(this.#operand()), false);
    const asksEmpty = this.#accept("is");
    const wanted = !this.#accept("not");
    if (asksEmpty) {
      this.#expect("empty");
      return matching(left, (field) => Object.keys(field ?? "").length === 0, wanted);
    }
    if (this.#accept("in")) return matching(this.#operand(), contains(left), wanted);
    if (this.#accept("contains")) return matching(left, contains(this.#operand()), wanted);
    // JavaScript's regular expressions backtrack, so one pattern could stall all requests of an edge.
    if (this.#accept("matches")) throw notSupported('the filter operator "matches"', 'Use "==" or "contains".');
    throw this.#expected('"==", "!=", "in", "contains" or "is empty"');
  }

  /** Parses a selector or a value into its dot-separated segments. A caller that needs a value joins them again. */
  #operand(): string[] {
    if (!/^[\w"`./-]/.test(this.#tokens[0] ?? "")) throw this.#expected("a selector or a value");
    const token = this.#tokens.shift() as string;
    if (/^["`]/.test(token)) return [unquoted(token)];
    const segments = token.split(".");
    while (this.#accept("[")) {
      segments.push(this.#operand().join("."));
      this.#expect("]");
    }
    return segments;
  }

  #accept(token: string): boolean {
    return this.#tokens[0] === token && this.#tokens.shift() !== undefined;
  }

  #expect(token: string): void {
    if (!this.#accept(token)) throw this.#expected(`"${token}"`);
  }

  #expected(what: string): ConsulError {
    return invalid(`expected ${what}, found ${this.#tokens[0] ?? "the end"}`);
  }
}

function unquoted(token: string): string {
  try {
    return token.startsWith("`") ? token.slice(1, -1) : (JSON.parse(token) as string);
  } catch {
    throw invalid(`${token} has an invalid escape`);
  }
}

function equals(operand: readonly string[]): Predicate {
  const value = operand.join(".");
  return (field) => typeof field !== "object" && String(field ?? "") === value;
}

function contains(operand: readonly string[]): Predicate {
  const value = operand.join(".");
  return (field) =>
    typeof field === "string" || Array.isArray(field) ? field.includes(value) : Object.hasOwn(field ?? {}, value);
}

/** A selector that passes through a list, such as `Checks.Status`, matches if any element does. */
function matching(selector: readonly string[], test: Predicate, wanted: boolean): Predicate {
  const matches = (value: unknown, depth: number): boolean => {
    const name = selector[depth];
    if (name === undefined) return test(value) === wanted;
    if (Array.isArray(value)) return value.some((element) => matches(element, depth));
    if (Object.hasOwn(value ?? {}, name)) return matches((value as Record<string, unknown>)[name], depth + 1);
    if (name === "Kind" || MAP.test(selector[depth - 1] ?? "")) return test(undefined) === wanted;
    throw invalid(`this endpoint has no selector ${selector.join(".")}`);
  };
  return (row) => matches(row, 0);
}
