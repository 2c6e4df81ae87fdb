import * as fc from "fast-check";
import { expect, test } from "vitest";
import { fieldValue, typedValue } from "./typed-value.ts";

const TOKEN = "eyJhbGciOiJFZERTQSJ9.e30.c2ln-_";

test("what a clipboard, an editor or a shell put round the value of a file's key is removed", () => {
  for (const kind of ["token", "secret", "url", "identifier", "name"] as const)
    for (const typed of [
      TOKEN,
      ` ${TOKEN}\r\n`,
      `\uFEFF${TOKEN}\u200B`,
      `\u00A0${TOKEN}\u00A0\n\n`,
      `"${TOKEN}"`,
      `'${TOKEN}'\n`,
      `“${TOKEN}”`,
      `„${TOKEN}“`,
      `‘${TOKEN}’`,
      `«\u202F${TOKEN}\u202F»`,
      `“${TOKEN}"`,
      `"'${TOKEN}'"`,
      `\`${TOKEN}\``,
    ])
      expect(fieldValue(typed, kind), `${kind} ${JSON.stringify(typed)}`).toEqual({ ok: true, value: TOKEN });
});

test("a flag or a variable loses its white space, and is refused in quotes", () => {
  for (const kind of ["token", "secret", "url", "identifier"] as const) {
    expect(typedValue(`\uFEFF ${TOKEN}\r\n`, kind)).toEqual({ ok: true, value: TOKEN });
    for (const typed of [`"${TOKEN}"`, ` '${TOKEN}'\n`, `“${TOKEN}”`])
      expect(typedValue(typed, kind)).toEqual({ ok: false, reason: "has quotes around its value: remove them" });
  }
});

test.each(["Bearer ", "Authorization: bearer\t"])("a token after %j is refused with the remedy", (prefix) => {
  const reason = "begins with a part of a header: write only the token, which follows Bearer";
  expect(typedValue(prefix + TOKEN, "token")).toEqual({ ok: false, reason });
});

test("characters that are part of a value are kept", () => {
  for (const [kind, value] of [
    ["secret", "correct horse 'battery' $taple"],
    ["secret", "c2VjcmV0IGluIHR3\nbyBsaW5lcw=="],
    ["secret", '5" pipe'],
    ["secret", "it’s Zoë’s"],
    ["url", "https://münchen.example/a%20b?x=(1)&y='2'#z"],
    ["url", "http://[::1]:8080"],
    ["identifier", "eu-west/db_1@2:a"],
    ["name", "O'Reilly & Söhne"],
    ["header", '"etag-1"'],
    ["header", "a\tb, \xE9"],
  ] as const)
    expect(typedValue(value, kind), value).toEqual({ ok: true, value });
  expect(typedValue("two\r\nlines\r\n", "secret")).toEqual({ ok: true, value: "two\nlines" });
});

test("an invalid character is reported by name and position", () => {
  for (const [kind, typed, name] of [
    ["token", "eyJhbGci”", "the character ” (U+201D) at character 9"],
    ["token", " eyJ.e3\u200B0.c2ln", "the invisible character U+200B at character 8"],
    ["token", "eyJ.e3 0", "a space at character 7"],
    ["url", "<https://a.example>", "the character < (U+003C) at character 1"],
    ["token", "eyJ…", "the character … (U+2026) at character 4"],
    ["secret", "ab\u00A0cd", "the invisible character U+00A0 at character 3"],
    ["secret", "abcd”", "the character ” (U+201D) at character 5"],
    ["url", "https://us–east.example", "the character – (U+2013) at character 11"],
    ["url", "https://a.example b", "a space at character 18"],
    ["identifier", "🚀 a", "a space at character 2"],
    ["identifier", "S\uFFFDo", "the character \uFFFD (U+FFFD) at character 2"],
    ["name", "a\nb", "a line break at character 2"],
    ["header", "東", "the character 東 (U+6771) at character 1"],
    ["header", "a\u0001b", "the invisible character U+0001 at character 2"],
  ] as const)
    expect(typedValue(typed, kind), typed).toEqual({
      ok: false,
      reason: expect.stringContaining(`contains ${name}, which a`),
    });
});

test("a value that was cleaned once does not change again", async () => {
  const unit = fc.constantFrom(..."ab .\"'“”‘’<>\n\r\t\u00A0\u200B\uFEFF", "Bearer ", "🚀");
  await fc.assert(
    fc.property(
      fc.string({ unit, maxLength: 12 }),
      fc.constantFrom("token" as const, "secret" as const, "url" as const, "name" as const, "header" as const),
      (typed, kind) => {
        const once = fieldValue(typed, kind);
        if (once.ok) expect(fieldValue(once.value, kind)).toEqual(once);
      },
    ),
    { seed: 13, numRuns: 1_000 },
  );
});
